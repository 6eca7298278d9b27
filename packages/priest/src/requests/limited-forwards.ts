import type { CitizenReply } from '@paxon/wire'
import { LIMITED_PART, LimitedRoom } from '../rights/limited-room.js'
import { mayBeRelease } from '../store/lease-rights.js'
import type { OpenRequests, RequestOptions } from './open-requests.js'
import type { PendingRequest } from './request.js'

/** An account counts as limited for so long after the president has refused one of its writes, ms. */
const LIMITED_MS = 1_000

type Refusal = Extract<CitizenReply, { type: 'error' }>

/**
 * The writes of limited accounts at a priest that forwards. Only the president knows whether a write is beyond its
 * limit, so each repetition waits here for the link, in the queue that all clients share. One that has no room gets
 * the president's last refusal, after which clients of all releases try again.
 */
export class LimitedForwards {
  private readonly options: Pick<RequestOptions, 'clock' | 'limits'>
  private readonly open: OpenRequests
  private readonly room: LimitedRoom<PendingRequest>
  /** By the name of the account. */
  private readonly latest = new Map<string, { readonly refusal: Refusal; readonly at: number }>()

  constructor(options: Pick<RequestOptions, 'clock' | 'limits'>, open: OpenRequests) {
    const { waitingMax: count, waitingBytesMax: bytes } = options.limits
    this.options = options
    this.open = open
    this.room = new LimitedRoom(() => ({ count: LIMITED_PART * count, bytes: LIMITED_PART * bytes }))
    open.queue('writes').onLeft = (request) => this.room.leave(request)
  }

  /** The president has refused a write for the limit of its account. */
  refused({ owner }: PendingRequest, refusal: Refusal): void {
    if (owner === null) return
    const now = this.options.clock.now()
    if (!this.latest.has(owner))
      for (const [name, { at }] of this.latest)
        if (now - at > LIMITED_MS && !this.room.holds(name)) this.latest.delete(name)
    this.latest.set(owner, { refusal, at: now })
  }

  /** Called when a write has entered the queue. It, or another one that waits there, may be refused. */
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

/** The president may let it pass the limit. */
const isSpared = ({ message: asked }: PendingRequest): boolean =>
  asked.type === 'petition' ? mayBeRelease(asked.body) : asked.type === 'session'
