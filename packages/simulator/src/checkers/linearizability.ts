import type { Call, Reply, Wish } from '../world/history.ts'

export type Linearizable = 'yes' | 'no' | 'undecided'

/**
 * Decides whether the calls on one key are linearizable. Local reads are left out, because they guarantee less. So are
 * calls that failed with no effect: if one did take effect, another call's answer turns out wrong.
 *
 * @param executedAs maps each petition's token to its decree number. The search tries that order first.
 */
export function keyIsLinearizable(calls: readonly Call[], executedAs: ReadonlyMap<string, number>): Linearizable {
  const counted = calls.filter(({ wish, ended }) => !isLocal(wish) && ended?.how.kind !== 'none')
  const amounts = counted.flatMap(({ wish }) => (wish.kind === 'add' ? [wish.amount] : []))
  const isCounter = counted.some(({ wish }) => wish.kind === 'add' || wish.kind === 'total')
  // An unanswered read constrains nothing.
  const informative = counted.filter(({ wish, ended }) => !isInquiry(wish) || ended?.how.kind === 'answered')
  const known = withKnownEffects(informative)
  if (!isCounter)
    return linearizable<Register>(
      known.filter((each) => !isIrrelevantCas(each)).map((each) => registerCall(each, executedAs)),
      null,
    )
  const onlyRises = amounts.every((amount) => amount > 0)
  return linearizable(
    known.map((each) => counterCall(each, executedAs, onlyRises)),
    0,
  )
}

type Register = string | null

/** Stands for a value that appears in no answer. */
const UNSEEN = '(unseen)'

/** A call, with what can be inferred about it from all answers. */
interface KnownCall {
  readonly call: Call
  /** Null if the call got no answer. */
  readonly reply: Reply | null
  /** The latest moment at which the call took effect; infinite if its effect is unknown. */
  readonly ended: number
}

const isInquiry = (wish: Wish): boolean => wish.kind === 'get' || wish.kind === 'total'
const isLocal = (wish: Wish): boolean => 'level' in wish && wish.level === 'local'

/**
 * Infers which unanswered writes took effect. Values are unique, so if somebody read a write's value, the write took
 * effect before that read ended. This leaves few calls whose effect is unknown.
 */
function withKnownEffects(calls: readonly Call[]): KnownCall[] {
  const seenAt = new Map<unknown, number>()
  for (const { wish, ended } of calls) {
    if (ended?.how.kind !== 'answered') continue
    const { value, changed } = ended.how.reply
    const seen = wish.kind === 'cas' && changed === true ? [value, wish.expected] : [value]
    for (const each of seen) seenAt.set(each, Math.min(seenAt.get(each) ?? Number.POSITIVE_INFINITY, ended.at))
  }
  followCasChains(calls, seenAt)
  return calls.map((call) => {
    const { wish, ended } = call
    if (ended?.how.kind === 'answered') return { call, reply: ended.how.reply, ended: ended.at }
    const writes = wish.kind === 'put' || wish.kind === 'cas'
    const seen = writes ? seenAt.get(wish.token) : undefined
    // `seen` may be earlier than the start of this write. That is a violation, and the search reports it by finding no
    // order.
    return { call, reply: null, ended: seen ?? Number.POSITIVE_INFINITY }
  })
}

/**
 * Adds to `seenAt` the values that unanswered cas (compare-and-set) calls prove to have existed. If a cas from A to B
 * got no answer but somebody read B, then A existed by the time of that read. A may itself come from such a cas, so
 * repeat until nothing changes.
 */
function followCasChains(calls: readonly Call[], seenAt: Map<unknown, number>): void {
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false
    for (const { wish, ended } of calls) {
      if (wish.kind !== 'cas' || ended?.how.kind === 'answered') continue
      const at = seenAt.get(wish.token)
      if (at === undefined || at >= (seenAt.get(wish.expected) ?? Number.POSITIVE_INFINITY)) continue
      seenAt.set(wish.expected, at)
      hasChanged = true
    }
  }
}

const isUncertain = ({ ended }: { readonly ended: number }): boolean => ended === Number.POSITIVE_INFINITY

/**
 * Whether the search can ignore this call: an unanswered cas (compare-and-set) from some value A to a value B that
 * nobody read. Since nobody read B, only a put or a delete can have come next. Those give the same answer after A as
 * after B, so the cas makes no difference.
 */
const isIrrelevantCas = (each: KnownCall): boolean =>
  isUncertain(each) && each.call.wish.kind === 'cas' && each.call.wish.expected !== null

function timing({ call, reply, ended }: KnownCall, executedAs: ReadonlyMap<string, number>) {
  const { wish, began } = call
  const executed = 'token' in wish ? executedAs.get(wish.token) : undefined
  const position = reply === null ? executed : isInquiry(wish) ? reply.decree + 0.5 : reply.decree
  const isReadOnly = isInquiry(wish) || reply?.changed === false
  return { began, ended, position: position ?? Number.POSITIVE_INFINITY, isReadOnly }
}

function registerCall(known: KnownCall, executedAs: ReadonlyMap<string, number>): TimedCall<Register> {
  const { wish } = known.call
  const { position, ...rest } = timing(known, executedAs)
  return {
    ...rest,
    // An uncertain call (one that may never have taken effect) is tried last. At its real position it may change
    // nothing and be skipped, and the search would then retry it first after each later call.
    position: isUncertain(known) ? Number.POSITIVE_INFINITY : position,
    // Uncertain puts and cas calls are interchangeable, since nobody read their values: each writes `UNSEEN` to an
    // empty register.
    kind: wish.kind === 'delete' ? 'delete' : 'write',
    apply: isUncertain(known) && wish.kind !== 'delete' ? writeUnseen : (state) => applyToRegister(known, state),
    isTooLate: () => false,
  }
}

/** Writes `UNSEEN` to an empty register. Overwriting a value need not be considered; see {@link isIrrelevantCas}. */
const writeUnseen = (state: Register): Register | undefined => (state === null ? UNSEEN : undefined)

/**
 * Returns the register after the call, or undefined if the reply contradicts `state`. An unanswered call is assumed to
 * take effect.
 */
function applyToRegister({ call: { wish }, reply }: KnownCall, state: Register): Register | undefined {
  switch (wish.kind) {
    case 'put':
      return wish.token
    case 'delete':
      return reply === null || reply.changed === (state !== null) ? null : undefined
    case 'cas': {
      const matches = state === wish.expected
      if (reply === null) return matches ? wish.token : undefined
      const after = matches ? wish.token : state
      return reply.changed === matches && reply.value === after ? after : undefined
    }
    case 'get':
      return reply?.value === state ? state : undefined
    default:
      return undefined
  }
}

/** @param onlyRises whether all additions are positive, so that the total never decreases */
function counterCall(known: KnownCall, executedAs: ReadonlyMap<string, number>, onlyRises: boolean): TimedCall<number> {
  const { wish } = known.call
  const amount = wish.kind === 'add' ? wish.amount : 0
  const value = known.reply?.value
  const total = typeof value === 'number' ? value : Number.POSITIVE_INFINITY
  return {
    ...timing(known, executedAs),
    kind: `${amount}`,
    apply: (state) => applyToCounter(known, state),
    isTooLate: (state) => onlyRises && state + amount > total,
  }
}

function applyToCounter({ call: { wish }, reply }: KnownCall, state: number): number | undefined {
  if (wish.kind === 'total') return reply?.value === state ? state : undefined
  if (wish.kind !== 'add') return undefined
  const after = state + wish.amount
  return reply === null || reply.value === after ? after : undefined
}

type State = string | number | null

/** A call on one object, as input to the search. `began` and `ended` bound it in real time. */
export interface TimedCall<S extends State> {
  readonly began: number
  /** Infinite if the call is uncertain: it may take effect at any time after it began, or never. */
  readonly ended: number
  /** The call's likely position in the order, which is tried first. It affects only the search's speed. */
  readonly position: number
  /**
   * Groups uncertain calls (those that may never have taken effect). Calls of one kind have the same effect, so the
   * search only counts them.
   */
  readonly kind: string
  /** Whether the call leaves the state unchanged. */
  readonly isReadOnly: boolean
  /** Returns the state after the call, or undefined if the call's answer contradicts `state`. */
  readonly apply: (state: S) => S | undefined
  /**
   * Whether the call's answer contradicts `state` and every state that can follow it. Returning false is always safe,
   * and only slows the search.
   */
  readonly isTooLate: (state: S) => boolean
}

/** The step limit of the depth-first search, per call in the history. */
const DEPTH_FIRST_STEPS_PER_CALL = 20
/**
 * The work limit of the breadth-first search. Work is counted in array elements copied. Reaching the limit takes a few
 * seconds at worst.
 */
const WORK_MAX = 16_000_000
/**
 * The share of `WORK_MAX` for the first breadth-first pass, which lets calls of unknown outcome take effect any number
 * of times. That pass either finishes within this share or never does: a counter that can also decrease reaches
 * infinitely many totals.
 */
const UNCOUNTED_SHARE = 1 / 16
/** The fixed cost of each step, in the unit of `WORK_MAX`. */
const WORK_PER_STEP = 8

/**
 * Decides whether calls on one object have an order that agrees with real time and with all answers. This is the search
 * of Wing and Gong, with Lowe's cache of visited configurations. Each step considers only the calls that began before
 * any unplaced call ended. So the cost depends on the number of concurrent calls, not on the length of the history.
 *
 * Uncertain calls (those with unknown outcome) are grouped into kinds with the same effect, and only counted. A state
 * is pruned if it was already reached with fewer of them. This avoids an explosion if there are few kinds. With many,
 * such as the amounts added to a counter, the problem includes subset sum and is inherently hard.
 *
 * Up to three searches run:
 * 1. Depth first, likeliest order first. This soon finds an order if one exists.
 * 2. Breadth first, letting uncertain calls take effect any number of times. This has few configurations, and still
 *    refutes most wrong histories.
 * 3. Breadth first and exact. Unlike depth first, it never revisits a configuration by a better path.
 *
 * @param workMax the work limit of the breadth-first search, beyond which the result is 'undecided'
 */
export function linearizable<S extends State>(
  calls: readonly TimedCall<S>[],
  initial: S,
  workMax: number = WORK_MAX,
): Linearizable {
  const orders = new Orders(calls, true)
  const found = searchDepthFirst(orders, initial, calls.length * DEPTH_FIRST_STEPS_PER_CALL)
  if (found !== 'undecided') return found
  const uncounted = searchBreadthFirst(new Orders(calls, false), initial, workMax * UNCOUNTED_SHARE)
  return uncounted === 'no' ? 'no' : searchBreadthFirst(orders, initial, workMax)
}

function searchDepthFirst<S extends State>(orders: Orders<S>, initial: S, stepsMax: number): Linearizable {
  const visited = new Visited()
  const open: Prefix<S>[] = [orders.start(initial)]
  for (let prefix = open.pop(); prefix !== undefined; prefix = open.pop()) {
    if (orders.isComplete(prefix)) return 'yes'
    if (!visited.add(prefix)) continue
    if (visited.size > stepsMax) return 'undecided'
    open.push(...orders.extend(prefix).reverse())
  }
  return 'no'
}

function searchBreadthFirst<S extends State>(orders: Orders<S>, initial: S, workMax: number): Linearizable {
  let level = new Level<S>()
  level.add(orders.start(initial))
  let work = 0
  for (let placed = 0; !level.isEmpty; placed++) {
    const visited = new Visited()
    const next = new Level<S>()
    for (const prefix of level.prefixes()) {
      if (orders.isComplete(prefix)) return 'yes'
      if (!visited.add(prefix)) continue
      for (const longer of orders.extend(prefix)) {
        work += WORK_PER_STEP + longer.ahead.length + longer.used.length
        if (work > workMax) return 'undecided'
        if (longer.placed > placed) next.add(longer)
        else level.add(longer)
      }
    }
    level = next
  }
  return 'no'
}

/** A prefix of a candidate order: the calls placed so far, and the state after them. */
interface Prefix<S extends State> {
  readonly state: S
  /**
   * The index of the first unplaced call among the certain calls (those known to have taken effect), sorted by start
   * time.
   */
  readonly low: number
  /** The indexes above `low` of certain calls that are already placed, ascending. */
  readonly ahead: readonly number[]
  /** The number of certain calls in the prefix. */
  readonly placed: number
  /** The number of uncertain calls in the prefix, by kind. */
  readonly used: readonly number[]
  /** A key for comparing prefixes, which ignores `used`. */
  readonly text: string
}

/** All uncertain calls of one kind. */
interface Kind<S extends State> {
  readonly first: TimedCall<S>
  /** The calls' start times, ascending. The earliest call is placed first. */
  readonly begun: readonly number[]
  /** The likely positions, in rising order. */
  readonly positions: readonly number[]
}

/** A prefix extended by one call, and that call's likely position. */
interface Extension<S extends State> {
  readonly position: number
  readonly prefix: Prefix<S>
}

/** Compares two numbers that may be infinite. */
const ascending = (a: number, b: number): number => (a < b ? -1 : a > b ? 1 : 0)

/** Builds, one call at a time, the orders that agree with real time and with all answers. */
class Orders<S extends State> {
  /** The calls that certainly took effect, in the order in which they began. */
  private readonly certain: readonly TimedCall<S>[]
  private readonly kinds: readonly Kind<S>[]
  private readonly isCounted: boolean

  /**
   * @param isCounted false lets an uncertain call take effect any number of times. If no order exists even then, none
   * exists at all.
   */
  constructor(calls: readonly TimedCall<S>[], isCounted: boolean) {
    this.isCounted = isCounted
    const ordered = calls.toSorted((a, b) => a.began - b.began)
    this.certain = ordered.filter((call) => !isUncertain(call))
    const kinds = new Map<string, TimedCall<S>[]>()
    for (const call of ordered) {
      if (isUncertain(call)) kinds.getOrInsert(call.kind, []).push(call)
    }
    this.kinds = [...kinds.values()].flatMap((alike) => {
      const [first] = alike
      const positions = alike.map(({ position }) => position).sort(ascending)
      return first === undefined ? [] : [{ first, begun: alike.map(({ began }) => began), positions }]
    })
  }

  start(initial: S): Prefix<S> {
    return prefixOf(initial, 0, [], 0, new Array<number>(this.kinds.length).fill(0))
  }

  isComplete({ low }: Prefix<S>): boolean {
    return low === this.certain.length
  }

  /** Returns the prefixes that are one call longer, likeliest first. */
  extend(prefix: Prefix<S>): Prefix<S>[] {
    const { state } = prefix
    const firstEnd = this.firstEnd(prefix)
    const extensions: Extension<S>[] = []
    for (const [number, call] of this.open(prefix, firstEnd)) {
      if (call.isTooLate(state)) return []
      const after = call.apply(state)
      if (after === undefined) continue
      const extension = { position: call.position, prefix: this.with(prefix, number, after) }
      // A read-only call whose answer fits now can always go next, since it changes nothing for the other calls. So no
      // alternative needs to be tried.
      if (call.isReadOnly) return [extension.prefix]
      extensions.push(extension)
    }
    return [...extensions, ...this.withUncertain(prefix, firstEnd)]
      .sort((a, b) => ascending(a.position, b.position))
      .map((extension) => extension.prefix)
  }

  private withUncertain({ state, low, ahead, placed, used }: Prefix<S>, firstEnd: number): Extension<S>[] {
    return this.kinds.flatMap(({ first, begun, positions }, kind) => {
      const count = used[kind] ?? 0
      const next = begun[count]
      const after = next === undefined || next > firstEnd ? undefined : first.apply(state)
      if (after === undefined || after === state) return []
      const prefix = prefixOf(after, low, ahead, placed, this.isCounted ? used.with(kind, count + 1) : used)
      return [{ position: positions[count] ?? Number.POSITIVE_INFINITY, prefix }]
    })
  }

  /** Returns the earliest end of any unplaced call. A call that began after that cannot be placed next. */
  private firstEnd(prefix: Prefix<S>): number {
    let end = Number.POSITIVE_INFINITY
    for (const [, call] of this.open(prefix, end)) {
      if (call.began > end) break
      end = Math.min(end, call.ended)
    }
    return end
  }

  /** Yields the unplaced certain calls that began by `moment`, earliest first. */
  private *open({ low, ahead }: Prefix<S>, moment: number): Generator<[number, TimedCall<S>]> {
    for (let number = low; number < this.certain.length; number++) {
      const call = this.certain[number]
      if (call === undefined || call.began > moment) return
      if (!ahead.includes(number)) yield [number, call]
    }
  }

  private with({ low, ahead, placed, used }: Prefix<S>, number: number, state: S): Prefix<S> {
    const rest = [...ahead, number].sort((a, b) => a - b)
    let next = low
    while (rest[0] === next) {
      rest.shift()
      next += 1
    }
    return prefixOf(state, next, rest, placed + 1, used)
  }
}

function prefixOf<S extends State>(
  state: S,
  low: number,
  ahead: readonly number[],
  placed: number,
  used: readonly number[],
): Prefix<S> {
  return { state, low, ahead, placed, used, text: `${low} ${ahead.join()} ${typeof state} ${state}` }
}

/**
 * One level of the breadth-first search: the distinct partial orders that contain equally many certain calls (those
 * known to have taken effect). Orders with the fewest other, uncertain calls are yielded first, since they make others
 * redundant. An order may be added during iteration, if it has at least as many uncertain calls as the current one.
 */
class Level<S extends State> {
  private readonly known = new Set<string>()
  private readonly byUncertain: Prefix<S>[][] = []

  get isEmpty(): boolean {
    return this.known.size === 0
  }

  add(prefix: Prefix<S>): void {
    const name = `${prefix.text} ${prefix.used.join()}`
    if (this.known.has(name)) return
    this.known.add(name)
    const uncertain = prefix.used.reduce((sum, count) => sum + count, 0)
    const queue = this.byUncertain[uncertain] ?? []
    this.byUncertain[uncertain] = queue
    queue.push(prefix)
  }

  *prefixes(): Generator<Prefix<S>> {
    for (let uncertain = 0; uncertain < this.byUncertain.length; uncertain++) yield* this.byUncertain[uncertain] ?? []
  }
}

/**
 * The most visits that `Visited` stores per partial order. More slows each lookup; fewer makes the search repeat work.
 */
const COMPARED_MAX = 64

/**
 * The partial orders that a search has visited. One is redundant if an earlier visit had the same `text`, and used no
 * more calls of unknown outcome of any kind. Only `COMPARED_MAX` visits are stored per `text`, so a redundant order may
 * count as new.
 */
class Visited {
  private readonly visits = new Map<string, (readonly number[])[]>()
  private count = 0

  get size(): number {
    return this.count
  }

  /** @returns false if the prefix is redundant */
  add({ text, used }: Pick<Prefix<State>, 'text' | 'used'>): boolean {
    const visits = this.visits.get(text) ?? []
    if (visits.some((visit) => isWithin(visit, used))) return false
    const others = visits.filter((visit) => !isWithin(used, visit))
    if (others.length < COMPARED_MAX) others.push(used)
    this.visits.set(text, others)
    this.count += 1
    return true
  }
}

const isWithin = (few: readonly number[], many: readonly number[]): boolean =>
  few.every((count, kind) => count <= (many[kind] ?? 0))
