import {
  BAD_KEY,
  cutText,
  isOnceRefusal,
  isRenewal,
  isVoiding,
  nameOfOperation,
  readLeaseAnswer,
  readQuestion,
  STEP_NAMES,
  startsWith,
} from '@paxon/law'
import type { MainSecret, ProvedSecret } from '@paxon/messenger'
import {
  type CitizenReply,
  type ClientCounts,
  type ClientIdentity,
  type ClientRow,
  type ClientWords,
  clientWord,
  type ErrorCode,
  isAccountLimit,
  NO_COUNTS,
  sumOfCounts,
  utf8,
} from '@paxon/wire'
import { isEmptyQuestion, type Request } from '../rights/rules.ts'

/** Callbacks from a record to `Clients`, the list of all clients. */
export interface RecordKeeper {
  claim(lease: number, by: ClientRecord): void
  refusedForLoad(): void
  refusedByStore(): void
  left(record: ClientRecord): void
}

/**
 * How many leading bytes of a client's last request are kept. Its key is parsed from them only when needed, since
 * parsing every request would be too slow.
 */
const HEAD_BYTES = 160
const KEY_CHARS_MAX = 128
const KEY_FIELDS = ['key', 'prefix', 'from', 'lock', 'held', ...STEP_NAMES]
/** Quotation marks inside JSON strings are escaped, so this cannot match inside a value. */
const KEY_FIELD = new RegExp(`"(?:${KEY_FIELDS.join('|')})"\\s*:\\s*"((?:[^"\\\\]|\\\\.)*)("?)`)
const REFUSAL_START = utf8('{"refused":')
/**
 * The law's reply to an empty read. It looks like a refusal but is not counted as one, since clients send empty reads
 * just to check their connection.
 */
const ANSWER_TO_CHECK = utf8(JSON.stringify({ refused: BAD_KEY }))

export const isStoreRefusal = (answer: Uint8Array): boolean =>
  startsWith(answer, REFUSAL_START) && !startsWith(answer, ANSWER_TO_CHECK)

/**
 * Statistics for one connection, or merged for several closed ones. Every request passes through here, so counting
 * allocates nothing and parses only lease renewals.
 */
export class ClientRecord {
  readonly via: ClientIdentity['via']
  readonly entry: string | null
  secret: ProvedSecret | undefined
  name: string | null = null
  host: string | null = null
  pid: number | null = null
  release: string | null = null
  address: string
  isConnected = true
  isIntroduced = false
  /** Number of open watches of an HTTP caller. */
  watches = 0
  /** The leases attributed to this client; maintained by `Clients`. */
  leases: Set<number> | null = null
  lastAt: number
  private since: number
  /**
   * When the client last used each of the parliament's main secrets; null while the client is connected. Use of a
   * secret from the rights file is stored under `undefined`.
   */
  private lastMains: Map<MainSecret | undefined, number> | null = null
  private counts = { ...NO_COUNTS, connects: 1 }
  /**
   * Copies of `counts` from the start of the previous statistics period (`beforeRecent`) and of the current one
   * (`beforePeriod`).
   */
  private beforeRecent = NO_COUNTS
  private beforePeriod = NO_COUNTS
  /** Body of the last request with a key in the frame being read. */
  private lastOfFrame: Uint8Array | null = null
  private head: Uint8Array | null = null
  /**
   * The key of the last request. A number means that the key is not parsed yet, and is the count of bytes in `head` to
   * parse.
   */
  private last: string | number | null = null
  /** Ids of the client's unanswered requests to create a lease. */
  private leaseRequests: Set<number> | null = null
  private readonly keeper: RecordKeeper

  constructor(keeper: RecordKeeper, who: Pick<ClientIdentity, 'via' | 'address' | 'entry'>, now: number) {
    this.keeper = keeper
    this.via = who.via
    this.address = who.address
    this.entry = who.entry
    this.since = this.lastAt = now
  }

  introduce({ name, host, pid, release }: ClientWords): void {
    this.isIntroduced = true
    this.name = clientWord(name)
    this.host = clientWord(host)
    this.pid = pid ?? null
    this.release = clientWord(release)
  }

  /**
   * Counts a citizen's request. Status requests are ignored, since otherwise the web console would appear as the
   * busiest client.
   * @param hasKeys whether the law is the key-value law; other laws' bodies are opaque
   */
  requested(request: Request, now: number, hasKeys: boolean): void {
    if (request.type === 'petition') {
      const { body } = request
      if (isVoiding(request)) return
      this.asked(now, body.length)
      if (!hasKeys) return
      const operation = nameOfOperation(body)
      if (operation === 'lease' || operation === 'acquire')
        this.leaseRequests = (this.leaseRequests ?? new Set<number>()).add(request.id)
      if (operation !== 'lease' && operation !== 'end' && operation !== 'abandon') this.lastOfFrame = body
    } else if (request.type === 'inquiry') {
      this.asked(now, null)
      if (!hasKeys || isEmptyQuestion(request.body)) return
      if (isRenewal(request.body)) this.renews(request.body)
      else this.lastOfFrame = request.body
    } else if (request.type === 'watch') {
      const { topic } = request
      this.lastOfFrame = null
      this.asked(now, null)
      this.touched('key' in topic ? topic.key : 'prefix' in topic ? topic.prefix : topic.lock)
    }
  }

  /** Called after the requests of each frame. */
  frameEnded(): void {
    if (this.lastOfFrame !== null) this.keepHead(this.lastOfFrame)
    this.lastOfFrame = null
  }

  replied(reply: CitizenReply, bytes: number): void {
    if (reply.type === 'status') return
    this.sent(bytes)
    if (reply.type === 'error') this.refused(reply.code, isAccountLimit(reply) ? 'account-limit' : undefined)
    else if (reply.type !== 'answer') return
    // A replay is a success, and the HTTP API counts a request that finds no room for its record.
    else if (isStoreRefusal(reply.body) && !isOnceRefusal(reply.body)) {
      this.refused('REFUSED_BY_LAW')
      this.keeper.refusedByStore()
    }
    if (this.leaseRequests?.delete(reply.id) !== true) return
    if (this.leaseRequests.size === 0) this.leaseRequests = null
    const lease = reply.type === 'answer' ? leaseIn(reply.body) : null
    if (lease !== null) this.keeps(lease)
  }

  /** @param writtenBytes null for a read */
  asked(now: number, writtenBytes: number | null): void {
    this.lastAt = now
    if (writtenBytes === null) this.counts.reads += 1
    else {
      this.counts.writes += 1
      this.counts.writtenBytes += writtenBytes
    }
  }

  /**
   * Counts a successful write.
   * @param wasHeld true if the write hit a rate limit first, and the HTTP API retried it without telling the caller
   */
  passed(bytes: number, wasHeld = false): void {
    this.counts.passed += 1
    this.counts.passedBytes += bytes
    if (wasHeld) this.counts.limited += 1
  }

  touched(key: string): void {
    this.last = key.length > KEY_CHARS_MAX ? [...cutText(key, KEY_CHARS_MAX), '…'].join('') : key
  }

  sent(bytes: number): void {
    this.counts.sentBytes += bytes
  }

  /** @param reason the error's `reason`, which tells an account's rate limit from other overload */
  refused(code: ErrorCode, reason?: string): void {
    this.counts.refusals += 1
    if (code === 'OVERLOADED' && reason === 'account-limit') this.counts.limited += 1
    else if (code === 'OVERLOADED') this.keeper.refusedForLoad()
  }

  keeps(lease: number): void {
    this.keeper.claim(lease, this)
  }

  leave(): void {
    if (!this.isConnected) return
    this.isConnected = false
    this.leaseRequests = null
    this.keeper.left(this)
  }

  /**
   * Records the disconnect as the last use of the client's secret. A connection counts as using its secret even while
   * idle.
   */
  leftAt(now: number): void {
    this.lastMains = new Map(this.isIntroduced ? this.mainsUsed(now) : [])
  }

  /** Returns when the client last used each main secret that is still accepted. */
  mainsUsed(now: number): (readonly [MainSecret | undefined, number])[] {
    return [...(this.lastMains ?? [[this.secret?.main, now] as const])].filter(([main]) => !main?.isRevoked)
  }

  get total(): ClientCounts {
    return this.counts
  }

  get recent(): ClientCounts {
    return sumOfCounts(this.counts, this.beforeRecent, -1)
  }

  beginPeriod(): void {
    this.beforeRecent = this.beforePeriod
    this.beforePeriod = { ...this.counts }
    // Extract the key and free the larger buffer, which an idle client will not need.
    this.last = this.lastKey()
    this.head = null
  }

  /** Merges in the record of another closed connection. */
  add(other: ClientRecord): void {
    this.counts = sumOfCounts(this.counts, other.counts)
    this.beforeRecent = sumOfCounts(this.beforeRecent, other.beforeRecent)
    this.beforePeriod = sumOfCounts(this.beforePeriod, other.beforePeriod)
    this.since = Math.min(this.since, other.since)
    this.isIntroduced ||= other.isIntroduced
    this.lastMains = new Map([this, other].flatMap((each) => each.mainsUsed(each.lastAt)).sort((a, b) => a[1] - b[1]))
    if (this.pid !== other.pid) this.pid = null
    if (other.lastAt < this.lastAt) return
    this.lastAt = other.lastAt
    this.address = other.address
    this.release = other.release
    this.secret = other.secret
    if (other.last !== null) [this.head, this.last] = [other.head, other.last]
  }

  /** Returns this client's row for the client list. The caller fills in the locks from the law. */
  row(now: number, watches: number, leases: readonly number[]): ClientRow {
    const { via, name, host, pid, release, address, entry, secret } = this
    return {
      via,
      name,
      host,
      pid,
      release,
      address,
      entry,
      ...(secret?.version !== undefined && { isAccount: true }),
      ...(secret?.isOlder && { olderSecret: true }),
      ...(secret?.isOfOtherMain && { otherMainSecret: true }),
      connections: Number(this.isConnected),
      ageMs: Math.max(0, Math.floor(now - this.since)),
      idleMs: Math.max(0, Math.floor(now - this.lastAt)),
      recent: this.recent,
      total: { ...this.counts },
      lastKey: this.lastKey(),
      watches: this.isConnected ? this.watches + watches : 0,
      leaseCount: leases.length,
      leases,
      lockCount: 0,
      locks: [],
    }
  }

  /**
   * Stores the first bytes of a request body. They are copied, since the body is a view that retains its whole frame.
   */
  keepHead(body: Uint8Array): void {
    this.head ??= new Uint8Array(HEAD_BYTES)
    this.head.set(body.length > HEAD_BYTES ? body.subarray(0, HEAD_BYTES) : body)
    this.last = Math.min(body.length, HEAD_BYTES)
  }

  private renews(question: Uint8Array): void {
    const read = readQuestion(question)
    if (typeof read === 'object' && 'renew' in read) for (const lease of read.renew) this.keeps(lease)
  }

  private lastKey(): string | null {
    const { head, last } = this
    if (typeof last !== 'number') return last
    return head && keyIn(head.subarray(0, last))
  }
}

/** Returns the first key, prefix or lock name in a request's possibly truncated JSON. */
function keyIn(json: Uint8Array): string | null {
  const head = Buffer.from(json).toString()
  const [, escaped, end] = KEY_FIELD.exec(head) ?? []
  if (escaped === undefined) return head.startsWith('{"list":') ? '' : null
  try {
    return JSON.parse(`"${escaped}"`) + (end ? '' : '…')
  } catch {
    return `${escaped}…`
  }
}

function leaseIn(answer: Uint8Array): number | null {
  try {
    const read = readLeaseAnswer(answer)
    return 'lease' in read ? read.lease : null
  } catch {
    return null
  }
}
