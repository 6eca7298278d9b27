import {
  type DecreeOutcome,
  encodeEnvelope,
  isRenewal,
  KeyValueLaw,
  LATEST_LEVEL,
  LawExecutor,
  levelOfOperation,
  levelOfQuestion,
  maySetTtl,
} from '@paxon/law'
import { ManualClock } from '@paxon/messenger'
import { type Event, type LegislatorCore, type Name, nameOf } from '@paxon/synod'
import type { CitizenReply, Level } from '@paxon/wire'
import { ParliamentTime } from '../../src/law/parliament-time.ts'
import { NO_TROUBLE, verdictOn } from '../../src/law/verdict.ts'
import { REQUEST_LIMITS, type RequestLimits } from '../../src/request-limits.ts'
import type { Requester } from '../../src/requester.ts'
import { decodeForwarded, lifeOf } from '../../src/requests/forwarding.ts'
import { pendingRequest, type RequestMessage } from '../../src/requests/request.ts'
import { RequestTable } from '../../src/requests/request-table.ts'
import { timesFor } from '../../src/scaled-timeouts.ts'
import { Scheduler } from '../../src/scheduler.ts'
import { KeptCopies } from '../../src/store/kept-copies.ts'
import type { Watches } from '../../src/store/watches.ts'

export const BETA = nameOf('beta')
export const GAMMA = nameOf('gamma')
export const NO_BYTES = new Uint8Array(0)
export const PARLIAMENT = '0'.repeat(32)

export class TestRequester implements Requester {
  gone = false
  isCongested = false
  unreadBytes = 0
  readonly isPriest: boolean
  readonly replies: CitizenReply[] = []

  constructor(isPriest = false) {
    this.isPriest = isPriest
  }

  reply(reply: CitizenReply): void {
    this.replies.push(reply)
  }

  /** `id CODE outcome` of errors, `id answer as of its decree` of answers. */
  get told(): string[] {
    return this.replies.map((reply) => {
      if (reply.type === 'error') return `${reply.id} ${reply.code} ${reply.outcome}`
      return reply.type === 'answer' ? `${reply.id} answer as of ${reply.decree}` : reply.type
    })
  }
}

/** A request table with a core that does what the test says. */
export class Bench {
  readonly clock = new ManualClock()
  private readonly law = new KeyValueLaw()
  readonly executor = new LawExecutor(this.law, { seats: [], alpha: 1, level: LATEST_LEVEL })
  readonly keeper = new GoodLaw(this.executor)
  readonly copies = new KeptCopies(this.law, this.clock, () => Number.POSITIVE_INFINITY)
  readonly core = {
    presides: false,
    presidentName: null as Name | null,
    vouchedBallot: null as LegislatorCore['vouchedBallot'],
    knownTo: 0,
    petitionRoom: 100,
    petitionRoomBytes: 4 * 1024 * 1024,
    refusesForDiskSpace: false,
  }
  readonly watches = {
    watchers: 0,
    pace: () => null,
    standing: 'no watcher' as ReturnType<Watches['standingOf']>,
    standingOf() {
      return this.standing
    },
  }
  connected = true
  buffered = 0
  isSyncing = false
  hasSwept = true
  iterationsAskedFor = 0
  readonly scheduler = new Scheduler(this.clock, () => {
    this.iterationsAskedFor += 1
  })
  delays = 0
  readonly events: Event[] = []
  onStep: (event: Event) => void = () => {}
  readonly carried: { readonly to: Name; readonly requests: readonly RequestMessage[] }[] = []
  readonly requestTable: RequestTable
  readonly citizen = new TestRequester()

  constructor(limits: Partial<RequestLimits> = {}, life = '00000000000000aa') {
    this.requestTable = new RequestTable({
      times: timesFor(300),
      me: nameOf('alpha'),
      parliament: PARLIAMENT,
      life: lifeOf(life),
      core: this.core as unknown as LegislatorCore,
      law: this.keeper,
      roll: () => {
        throw new Error('this bench has no roll')
      },
      store: {
        levelOf: (type, body) => (type === 'inquiry' ? levelOfQuestion(body) : levelOfOperation(body)),
        effectOf: ({ body }) =>
          isRenewal(body) ? { bytes: 0, refusal: null, isPossible: () => true, carryOut: () => true } : null,
        needsPreparing: maySetTtl,
        namesTtl: () => false,
        bodyRule: undefined,
        freedBy: () => null,
        narrowed: () => null,
        prepare: () => this.hasSwept,
        copies: this.copies,
      },
      watches: this.watches,
      lawName: 'key-value',
      onLawThrew: () => {},
      onReplied: () => {},
      onDelayed: () => {
        this.delays += 1
      },
      clock: this.clock,
      scheduler: this.scheduler,
      time: new ParliamentTime(this.clock),
      carrier: {
        forward: (to, bytes) => {
          const carried = decodeForwarded(bytes)
          if (carried.kind === 'requests') this.carried.push({ to, requests: carried.requests })
        },
        isConnected: () => this.connected,
        bufferedBytes: () => this.buffered,
      },
      limits: { ...REQUEST_LIMITS, ...limits },
      isSyncing: () => this.isSyncing,
      freeBytes: () => Number.POSITIVE_INFINITY,
      loop: {
        isLawBehind: false,
        post: () => {},
        schedule: () => {
          this.iterationsAskedFor += 1
        },
        step: (event) => {
          this.events.push(event)
          this.onStep(event)
        },
      },
    })
  }

  /** @param decree default: the first that was given to the core */
  applied(number: number, outcome: DecreeOutcome, decree = this.petitions[0]?.decree ?? NO_BYTES): void {
    this.requestTable.writes.applied(number, outcome, decree)
    this.requestTable.reads.applied(number)
  }

  ask(asked: RequestMessage, requester: Requester = this.citizen): void {
    this.requestTable.submit(pendingRequest(requester, asked, this.clock.now() + asked.left))
  }

  /** Decree 1 raises the feature level to the latest. */
  raise(): void {
    this.executor.apply(1, encodeEnvelope({ kind: 'raise', level: LATEST_LEVEL }))
  }

  endIteration(): void {
    this.requestTable.dispatch()
    this.scheduler.serve()
  }

  /** Ends an iteration in which this priest presides. */
  presidesNow(): void {
    this.core.presides = true
    this.endIteration()
  }

  hearsNow(president: Name): void {
    this.core.presidentName = president
    this.endIteration()
  }

  pass(ms: number): void {
    this.clock.advance(ms)
    this.requestTable.expire(this.clock.now())
  }

  /** The petitions given to the core. */
  get petitions() {
    return this.events.flatMap((event) => (event.type === 'Petition' ? event.petitions : []))
  }

  get tags(): number[] {
    return this.petitions.map(({ tag }) => tag)
  }

  /** The last petition that was given to the core passes as decree `number`. */
  rule(number: number): void {
    const [decree] = this.events.flatMap((event) => (event.type === 'Petition' ? [event.petitions.at(-1)?.decree] : []))
    this.applied(number, this.executor.apply(number, decree ?? NO_BYTES), decree)
  }
}

export const session = (id: number, left = 1_000): RequestMessage => ({ type: 'session', id, left })
export const petition = (id: number, bytes = 0): RequestMessage => ({
  type: 'petition',
  id,
  session: 1,
  seq: id,
  acked: 0,
  left: 1_000,
  body: new Uint8Array(bytes),
})
export const inquiry = (
  id: number,
  level: Level = 'linearizable',
  seen = 0,
  bytes = 0,
): Extract<RequestMessage, { type: 'inquiry' }> => ({
  type: 'inquiry',
  id,
  level,
  seen,
  left: 1_000,
  body: new Uint8Array(bytes),
})

/** A law that answers, unless a test changes its verdict. */
class GoodLaw {
  verdict = verdictOn(NO_TROUBLE)
  private readonly executor: LawExecutor

  constructor(executor: LawExecutor) {
    this.executor = executor
  }

  get number(): number {
    return this.executor.number
  }

  get level(): number {
    return this.executor.level
  }

  hasSession(id: number): boolean {
    return this.executor.hasSession(id)
  }

  get accounts() {
    return this.executor.accounts
  }

  get time(): number {
    return this.executor.time
  }

  inquire(question: Uint8Array) {
    return this.executor.inquire(question)
  }
}
