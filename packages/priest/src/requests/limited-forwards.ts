import type { CitizenReply } from '@paxon/wire'
import { LIMITED_PART, LimitedRoom } from '../rights/limited-room.ts'
import { mayBeRelease } from '../store/lease-rights.ts'
import type { OpenRequests, RequestOptions } from './open-requests.ts'
import { type PendingRequest, voids } from './request.ts'

/** An account counts as rate-limited for this many ms after the president has refused one of its writes. */
const LIMITED_MS = 1_000

type Refusal = Extract<CitizenReply, { type: 'error' }>

/**
 * Keeps accounts that exceed their rate limit from filling a follower's queue of writes to forward. Only the president
 * enforces rate limits, so all their retries pass through that queue. They may use only part of it. Beyond that, the
 * follower refuses them itself, with a copy of the president's last refusal, which clients of all releases know to
 * retry.
 */
export class LimitedForwards {
  private readonly options: Pick<RequestOptions, 'clock' | 'limits'>
  private readonly open: OpenRequests
  private readonly room: LimitedRoom<PendingRequest>
  /** The president's latest refusal, by account name. */
  private readonly latest = new Map<string, { readonly refusal: Refusal; readonly at: number }>()

  constructor(options: Pick<RequestOptions, 'clock' | 'limits'>, open: OpenRequests) {
    const { waitingMax: count, waitingBytesMax: bytes } = options.limits
    this.options = options
    this.open = open
    this.room = new LimitedRoom(() => ({ count: LIMITED_PART * count, bytes: LIMITED_PART * bytes }))
    open.queue('writes').onLeft = (request) => this.room.leave(request)
  }

  /** Records that the president has refused a write because of its account's rate limit. */
  refused({ owner }: PendingRequest, refusal: Refusal): void {
    if (owner === null) return
    const now = this.options.clock.now()
    if (!this.latest.has(owner))
      for (const [name, { at }] of this.latest)
        if (now - at > LIMITED_MS && !this.room.holds(name)) this.latest.delete(name)
    this.latest.set(owner, { refusal, at: now })
  }

  /** Called when a write has been queued. May refuse this write or another queued one. */
  queued(request: PendingRequest): void {
    const { owner, stamp } = request
    const latest = owner === null || stamp === undefined ? undefined : this.latest.get(owner)
    if (owner === null || latest === undefined || this.options.clock.now() - latest.at > LIMITED_MS) return
    if (isSpared(request)) return
    const queue = this.open.queue('writes')
    for (const loser of this.room.enter(owner, request, request.bytes)) {
      const { refusal } = this.latest.get(loser.owner ?? owner) ?? latest
      queue.delete(loser)
      this.open.reply(loser, { ...refusal, id: loser.message.id })
    }
  }
}

/**
 * Whether the president may exempt the request from the rate limit: it opens a session, voids writes, or may release a
 * lock or lease.
 */
const isSpared = ({ message: asked }: PendingRequest): boolean =>
  asked.type === 'petition' ? voids(asked) || mayBeRelease(asked.body) : asked.type === 'session'
