import type { Citizen, HistoryOptions, KeyHistory, PastOptions, Watched } from '@paxon/citizen'
import type { HttpHost } from '@paxon/priest'
import { countedPlaceOf, ParliamentError } from '@paxon/wire'
import { DoorFull } from './error-statuses.ts'
import { type HttpLimits, RESERVED_READINGS } from './limits.ts'
import type { OpenRequest } from './open-request.ts'
import { type Peers, type Relays, tryOut } from './relays.ts'

/** The lines of a streamed response. */
interface Lines {
  readonly kind: 'change' | 'entry'
  readonly items: AsyncIterable<object>
  /** The fields of the last line. */
  readonly end: () => Promise<object>
}

/** Runs `work` with a client of `peers`, which has all rights, if the caller may read the keys. */
type Relaying = (peers: Peers, work: (relay: Citizen) => Promise<void>) => Promise<void>

/** How to repeat a read at the peers, if this priest lacks changes after decree `after`. */
interface Elsewhere {
  readonly after: number
  readonly relaying: Relaying
  readonly linesAt: (relay: Citizen) => Lines
}

/** Serves `/v1/history` and `/v1/past` from the local priest, or from its peers if their history goes further back. */
export class Readings {
  private readonly host: HttpHost
  private readonly limits: HttpLimits
  private readonly relays: Relays
  /** The client program of each read in flight. */
  private readonly programs: Record<'historiesMax' | 'pastsMax', string[]> = { historiesMax: [], pastsMax: [] }

  constructor(host: HttpHost, limits: HttpLimits, relays: Relays) {
    this.host = host
    this.limits = limits
    this.relays = relays
  }

  history(request: OpenRequest, citizen: Citizen, what: Watched, options: HistoryOptions): Promise<void> {
    const own = citizen.history(what, options)
    const linesOf = (history: KeyHistory): Lines => ({
      kind: 'change',
      items: history === own ? own : this.reached(history, citizen),
      end: () => history.reach(),
    })
    const after = countedPlaceOf(options.after)?.decree ?? 0
    const relaying = this.relayingFor(citizen, what, options)
    const linesAt = (relay: Citizen) => linesOf(relay.history(what, options))
    return this.counted('historiesMax', request, async () => {
      const peers = options.after === undefined ? this.host.peersFor(0) : null
      const writeOwn = () => this.write(request, linesOf(own), { after, relaying, linesAt })
      if (peers === null) return await writeOwn()
      const { from } = await own.reach()
      await relaying(peers, async (relay) => {
        const theirs = relay.history(what, options)
        const reach = await theirs.reach().catch(() => null)
        await (reach !== null && reach.from < from ? this.write(request, linesOf(theirs)) : writeOwn())
      })
    })
  }

  past(request: OpenRequest, citizen: Citizen, what: Watched, options: PastOptions): Promise<void> {
    const end = async () => ({ decree: options.before - 1 })
    const linesAt = (asked: Citizen): Lines => ({ kind: 'entry', items: asked.past(what, options), end })
    const own = linesAt(citizen)
    const relaying = this.relayingFor(citizen, what, options)
    return this.counted('pastsMax', request, () => this.write(request, own, { after: 0, relaying, linesAt }))
  }

  /**
   * A local read can fail before the priest has seen its keys, so its error proves nothing about the caller's rights.
   */
  private relayingFor(caller: Citizen, what: Watched, options: HistoryOptions | PastOptions): Relaying {
    return async (peers, work) => {
      await tryOut(caller, what, options)
      await this.relays.use(peers, work)
    }
  }

  /**
   * Yields each change from a peer only once the local priest has applied its decree. By then we know whether the
   * caller's access was revoked earlier.
   *
   * `past` needs no such wait: it asks a peer only after its local read, which already waits for the decree.
   */
  private async *reached(changes: KeyHistory, caller: Citizen): AsyncGenerator<object, undefined> {
    for await (const change of changes) {
      await this.relays.reach(change.decree, caller)
      yield change
    }
  }

  private async counted(
    limit: keyof Readings['programs'],
    { program }: OpenRequest,
    read: () => Promise<void>,
  ): Promise<void> {
    const programs = this.programs[limit]
    if (programs.length >= this.limits[limit] * (programs.includes(program) ? 1 : 1 + RESERVED_READINGS))
      throw new DoorFull(`${programs.length} such readings are under way: try again, or ask another priest.`)
    programs.push(program)
    try {
      await read()
    } finally {
      programs.splice(programs.indexOf(program), 1)
    }
  }

  /**
   * Streams `lines`. The HTTP status is sent only with the first line, so that a refused read gets its error's status.
   */
  private async write(request: OpenRequest, lines: Lines, elsewhere?: Elsewhere): Promise<void> {
    let hasBegun = false
    const write = (line: object) => {
      if (!hasBegun) request.beginStream(false)
      hasBegun = true
      return request.writeLine(line)
    }
    try {
      for await (const item of lines.items) {
        // For HEAD, the first item suffices to determine the status.
        if (request.isHead) break
        if (!write({ kind: lines.kind, ...item })) await request.drained()
      }
      write({ kind: 'end', ...(await lines.end()) })
      request.endStream()
    } catch (error) {
      if (!(error instanceof ParliamentError) || error.code !== 'STATE_GONE' || elsewhere === undefined) throw error
      const peers = hasBegun ? null : this.host.peersFor(elsewhere.after)
      if (peers === null) throw new ParliamentError(error.code, `${error.message} Or ask another priest.`)
      await elsewhere.relaying(peers, (relay) => this.write(request, elsewhere.linesAt(relay)))
    }
  }
}
