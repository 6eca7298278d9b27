import { MEMBERSHIP_LEVEL } from '@paxon/law'
import type { Ledger } from '@paxon/ledger'
import {
  type Address,
  type DurableState,
  type Founding,
  type FoundingEffects,
  type FoundingMessage,
  FoundingPriest,
  type LedgerRecord,
  type Name,
  RangeMap,
} from '@paxon/synod'
import { CLOSE, type GodHello, type GodMessage, neededNames, type PeerHello, type RollState } from '@paxon/wire'
import type { Environment } from '../environment.js'
import type { Log } from '../logging/log.js'
import { logUnfounded, logWrongSecret } from '../logging/notices-and-stalls-log.js'
import type { Times } from '../scaled-timeouts.js'
import { PeerAddressBook, type Trust } from './address-book.js'
import { GodLink } from './god-link.js'

export interface GodClientOptions {
  readonly ledger: Ledger
  /** The addresses of all gods. */
  readonly god: readonly string[]
  /** One of them is in this process, and founds only on command. */
  readonly hasOwnGod?: boolean
  readonly times: Times
  /** Where others find this priest. */
  readonly address: Address
  readonly law: { readonly name: string; readonly version: number }
  /** The lowest and the highest feature level that this priest supports. */
  readonly versions: readonly [number, number]
  readonly environment: Environment
  /** Writes records to the ledger. @returns the position of the last one */
  readonly write: (records: readonly LedgerRecord[]) => number
  readonly onAddresses: (book: PeerAddressBook) => void
  /** The address of this priest is forgotten, so it is not dialled any more. */
  readonly onForgotten: (name: Name) => void
  /**
   * The ledger holds the founding, synced.
   * @param doubted why this birth must not vote: the founding counted a vote of it that its ledger has lost; null when
   * all is well
   */
  readonly onFounded: (founding: Founding, doubted: string | null) => void
  readonly onLeave: (all: boolean) => void
  readonly onPresence: (present: boolean) => void
  readonly isPresent: () => boolean
  /** Whether this peer is connected and has told its addresses itself. */
  readonly isMet: (name: Name) => boolean
  /** Whether this birth has a seat now, as far as this priest knows. */
  readonly isSeated: () => boolean
  readonly log: Log
}

/** How often the log repeats that the priest has no parliament, ms. */
const UNFOUNDED_AGAIN_MS = 30_000

/** How often it looks for addresses that it can forget, ms. */
const TIDY_MS = 5_000

/**
 * What a priest has to do with its gods: the founding of the parliament (decree 0), the addresses of the others, and
 * orders to leave or to be absent. It talks to all gods at once. If each priest talked to a different one, none might
 * ever have all the priests that it must found.
 */
export class GodClient {
  private readonly options: GodClientOptions
  /** Without the votes, which are freed as their decrees pass. */
  private readonly durableState: DurableState
  /** Why an earlier birth was in doubt when the ledger was opened; any other reason concerns this birth. */
  private readonly doubtedBefore: string | null
  private readonly priest: FoundingPriest
  /** One link for each god, as far as is known, with the id of the god that it has met last. */
  private readonly links = new Map<GodLink, string | null>()
  readonly addresses: PeerAddressBook
  /** Answers to god, and the start as a member, which wait until the ledger is synced up to their position. */
  private readonly waitingForSync: { readonly position: number; readonly act: () => void }[] = []
  private position = 0
  private synced = 0
  private hasEntered = false
  /** The roll when this priest last knew the present one; null before. */
  private roll: RollState | null = null
  private needed: ReadonlySet<Name> | null = null
  /** It hears a president and lacks no decrees, so it can tell which addresses are of no use. */
  private isUpToDate = false
  private tidiedAt = Number.NEGATIVE_INFINITY
  /** What the last hello over each link said of the roll, and the links whose gods can be told when that changes. */
  private readonly toldRolls = new WeakMap<GodLink, GodHello['roll']>()
  private readonly hearingAgain = new WeakSet<GodLink>()
  private cancelReminder: () => void = () => {}

  constructor(options: GodClientOptions) {
    const { ledger, god, address } = options
    const { me } = ledger.opened
    this.options = options
    this.durableState = { ...ledger.durableState, entries: new RangeMap() }
    this.doubtedBefore = this.durableState.doubted
    this.priest = new FoundingPriest(me, this.durableState, isEmpty(this.durableState))
    this.addresses = new PeerAddressBook(me.name, address, this.durableState.addresses, {
      isNeeded: (name) => this.needed?.has(name) ?? null,
      isMet: options.isMet,
    })
    for (const url of god) this.links.set(this.linkTo(url), null)
  }

  private linkTo(url: string): GodLink {
    const { environment, isPresent, log } = this.options
    const link: GodLink = new GodLink({
      network: environment.network,
      clock: environment.clock,
      chance: environment.chance,
      urls: [url],
      roundTripMs: this.options.times.roundTripMs,
      hello: () => this.hello(link),
      onMessage: (message) => (message.type === 'god' ? this.metGod(link, message) : this.received(message)),
      onUp: () => this.presenceChanged(isPresent()),
      onDown: ({ code }) => {
        this.hearingAgain.delete(link)
        // REPLACED: this god is alive, and has met this priest over another of its addresses.
        if (code !== CLOSE.REPLACED) this.links.set(link, null)
      },
      onWrongSecret: (why) => logWrongSecret(log, why),
    })
    return link
  }

  /**
   * If a god has two addresses, one link must try both in turn. A god accepts one connection of each priest, so two
   * links would close each other's connections for ever.
   */
  private metGod(link: GodLink, { id, hearsAgain }: Extract<GodMessage, { type: 'god' }>): void {
    if (hearsAgain === true) this.hearingAgain.add(link)
    for (const [other, met] of this.links) {
      if (other === link || met !== id) continue
      this.links.delete(other)
      other.close()
      link.setUrls([...link.urls, ...other.urls])
    }
    this.links.set(link, id)
    this.helloAgain()
  }

  /**
   * Called with each tick of a member.
   * @param roll null while its law may have an old one
   */
  tick(now: number, roll: RollState | null, hearsPresident: boolean): void {
    if (roll !== null && roll !== this.roll) this.needed = neededNames(roll)
    this.roll = roll ?? this.roll
    this.isUpToDate = roll !== null && hearsPresident
    this.helloAgain()
    if (!this.isUpToDate || now - this.tidiedAt < TIDY_MS) return
    this.tidiedAt = now
    const forgotten = this.addresses.forgetUnused(now)
    if (forgotten.length > 0) this.addressesChanged(forgotten)
  }

  /** Whether this priest may have to dial a name. Others that want to learn dial it themselves. */
  private mayNeed(name: Name): boolean {
    return !this.isUpToDate || this.needed?.has(name) === true
  }

  private get rollForGod(): GodHello['roll'] {
    const { founding } = this.durableState
    const level = Math.max(founding?.format ?? 0, this.options.ledger.opened.format)
    const mayHaveChanged = level >= MEMBERSHIP_LEVEL || (this.roll?.changedAt ?? 0) > 0
    return founding !== null && mayHaveChanged ? this.roll : undefined
  }

  private helloAgain(): void {
    const roll = this.rollForGod
    if (roll === null || roll === undefined) return
    for (const link of this.links.keys())
      if (this.hearingAgain.has(link) && this.toldRolls.get(link) !== roll) link.send(this.hello(link))
  }

  /** Whether the ledger has a founding, synced or not. This priest then belongs to that parliament, or soon will. */
  get isFounded(): boolean {
    return this.durableState.founding !== null
  }

  /** Null until the ledger holds the founding, synced. */
  get founding(): Founding | null {
    return this.hasEntered ? this.durableState.founding : null
  }

  /**
   * The addresses of a parliament go only with its founding. An empty priest that got them alone would dial them, and
   * join the parliament of the first that answers, which may be a newcomer with a foreign ledger.
   */
  get addressesForPeers(): ReadonlyMap<Name, Address> {
    const { ledger, address } = this.options
    return this.isFounded && !this.hasEntered ? new Map([[ledger.opened.me.name, address]]) : this.addresses.forPeers
  }

  /** Whether this priest has voted for another founding. A peer of this one must then not connect. */
  hasVotedAgainst(founding: Founding): boolean {
    return this.priest.judgeFounding(founding) === 'elsewhere'
  }

  begin(): void {
    this.options.onAddresses(this.addresses)
    this.enterIfFounded()
    if (this.isFounded) return
    this.remindAfter(this.options.times.unfoundedMs, true)
  }

  private remindAfter(ms: number, isFirst = false): void {
    const { environment, god, hasOwnGod, log } = this.options
    this.cancelReminder = environment.clock.after(ms, () => {
      const links = [...this.links.keys()]
      const isReached = links.some(({ isUp }) => isUp)
      // A god first waits whether the priests have a parliament, which takes this long on a busy machine.
      if (isFirst && isReached && hasOwnGod !== true) return this.remindAfter(ms)
      const gods = isReached ? 'reached' : links.some(({ hasWrongSecret }) => hasWrongSecret) ? 'unproved' : god
      logUnfounded(log, hasOwnGod === true ? 'own' : gods)
      this.remindAfter(UNFOUNDED_AGAIN_MS)
    })
  }

  /** The ledger is durable up to this position. */
  onSynced(position: number): void {
    this.synced = position
    while (this.waitingForSync[0] !== undefined && this.waitingForSync[0].position <= position)
      this.waitingForSync.shift()?.act()
  }

  /**
   * A peer has connected. Its hello may tell of a founding that has passed, and of addresses that are new here. Where
   * the peer itself is, it knows best if it is of the same parliament: it may have moved while no god was running.
   * So may others, and a peer that reaches one of them knows better than this priest, if that does not.
   */
  metPeer(hello: PeerHello): void {
    if (hello.founding !== null && this.durableState.founding === null) {
      const { founding } = hello
      this.write(this.priest.learnFounding(founding).writes)
      // A god that has not met that peer does not know of the founding. It would found another parliament, or stop.
      if (this.isFounded) this.afterSync(() => this.tellGods({ type: 'FoundingSuccess', founding }))
      this.enterIfFounded()
    }
    const { founding } = this.durableState
    const isOurs = founding !== null && hello.founding?.parliament === founding.parliament
    const isReached = (name: Name) => hello.reaches?.includes(name) === true && !this.options.isMet(name)
    this.learnAddresses(hello.addresses, (name) => {
      const isNew = !this.addresses.has(name)
      if (name === hello.name) return isNew || isOurs ? 'fresh' : 'none'
      if (isNew ? !this.mayNeed(name) : !(isOurs && isReached(name))) return 'none'
      return isReached(name) ? 'fresh' : 'hearsay'
    })
  }

  presenceChanged(present: boolean): void {
    this.tellGods({ type: 'presence', present })
  }

  end(): void {
    this.cancelReminder()
    for (const link of this.links.keys()) link.close()
  }

  /**
   * All gods get all answers, also those that another god has asked for: each must know of a founding, and ignores
   * other ballots.
   */
  private tellGods(message: GodMessage | FoundingMessage): void {
    for (const link of this.links.keys()) link.send(message)
  }

  private received(message: GodMessage): void {
    switch (message.type) {
      case 'addresses':
        return this.learnAddresses(message.addresses, (name) => this.trustInGod(name))
      case 'leave':
        return this.options.onLeave(message.all)
      case 'absent':
      case 'present':
        // God waits for a confirmation, also when nothing changes.
        if (this.options.isPresent() === (message.type === 'present')) this.presenceChanged(message.type === 'present')
        else this.options.onPresence(message.type === 'present')
        return
      case 'NextFounding':
      case 'BeginFounding':
      case 'FoundingSuccess':
        this.carryOut(this.priest.received(message))
        return this.enterIfFounded()
      default:
        return
    }
  }

  private trustInGod(name: Name): Trust {
    // A peer that is connected knows better where it is: god may have missed that it has moved.
    if (this.options.isMet(name) || !this.mayNeed(name)) return 'none'
    // After a restart the ledger has the addresses of the roll, but the law has yet to say which names these are.
    return this.roll === null && this.wasSeated ? 'hearsay' : 'fresh'
  }

  /** After a restart the law may not have got as far yet as it was before. */
  private get wasSeated(): boolean {
    const { incarnation, founding } = this.durableState
    const { birth } = this.options.ledger.opened.me
    return incarnation !== null || founding?.roll.some((seat) => seat.birth === birth) === true
  }

  private carryOut(effects: FoundingEffects): void {
    this.write(effects.writes)
    for (const message of effects.afterSync) this.afterSync(() => this.tellGods(message))
    for (const message of effects.now) this.tellGods(message)
  }

  private enterIfFounded(): void {
    const { founding, doubted } = this.durableState
    if (founding === null || this.hasEntered) return
    this.cancelReminder()
    this.afterSync(() => {
      if (this.hasEntered) return
      this.hasEntered = true
      this.options.onFounded(founding, doubted === this.doubtedBefore ? null : doubted)
    })
  }

  private learnAddresses(addresses: Readonly<Record<string, Address>>, trustIn: (name: Name) => Trust): void {
    const forgotten = this.addresses.learn(addresses, trustIn)
    if (forgotten !== null) this.addressesChanged(forgotten)
  }

  private addressesChanged(forgotten: readonly Name[]): void {
    this.write([{ type: 'Addresses', addresses: new Map(this.addresses.all) }])
    this.options.onAddresses(this.addresses)
    for (const name of forgotten) this.options.onForgotten(name)
  }

  private write(records: readonly LedgerRecord[]): void {
    if (records.length > 0) this.position = this.options.write(records)
  }

  private afterSync(act: () => void): void {
    if (this.position <= this.synced) act()
    else this.waitingForSync.push({ position: this.position, act })
  }

  private hello(link: GodLink): GodHello {
    const roll = this.rollForGod
    this.toldRolls.set(link, roll)
    const { ledger, law, address, versions, environment, isSeated } = this.options
    const { name, incarnation, birth } = ledger.opened.me
    const { founding, foundingVote } = this.durableState
    return {
      type: 'hello',
      versions: [...versions],
      name,
      incarnation,
      birth,
      seated: this.wasSeated || isSeated(),
      empty: isEmpty(this.durableState),
      founding: founding === null ? null : { ...founding, roll: [...founding.roll] },
      voted: foundingVote === null ? null : { ...foundingVote.founding, roll: [...foundingVote.founding.roll] },
      ...(roll === undefined ? {} : { roll }),
      law,
      address,
      pid: environment.pid,
    }
  }
}

/** The ledger has at most a promise or a vote for a founding, so its priest may still be founded. */
const isEmpty = (durableState: DurableState): boolean =>
  durableState.founding === null &&
  durableState.doubted === null &&
  durableState.lastTried === null &&
  durableState.nextBal === null
