import type { ListedLock, LockHolder } from '@paxon/citizen'
import { systemClock } from '@paxon/messenger'
import {
  type ClientIdentity,
  type ClientList,
  clientLabel,
  keeperLabel,
  leasesOf,
  timeText,
  withClients,
} from '@paxon/wire'
import type { Follower } from '../../live/follower.ts'
import { ROWS } from '../../live/keys.ts'
import { pauseOf } from '../../live/live-scene.ts'
import { RefreshedAnswer } from '../../live/refreshed-answer.ts'
import { mayWrite, operates } from '../../live/team.ts'
import { CLIENTS_MS } from '../../live/use-reading.ts'
import { countText, oneLine } from '../../live/value-texts.ts'
import { breakable, button, type Child, html, remark, table } from '../elements.ts'
import { clientLink, untoldNotes } from './clients.ts'
import { askFirst } from './dialog.ts'
import { ListView } from './list-view.ts'

/** The most holders, and the most waiters, listed per lock. */
const NAMED_MAX = 20

interface LockPage {
  readonly locks: readonly ListedLock[]
  /** How many locks come before the next page; null for the last one. */
  readonly next: number | null
  readonly readAt: number
}

/** The clients that the priests report as holding `leases`. */
interface Keepers {
  readonly leases: readonly number[]
  readonly list: ClientList
}

export class LocksView extends ListView<LockPage, number> {
  /** Fetched separately from the locks, so that a slow priest delays only the client names. */
  private readonly keepers: RefreshedAnswer<Keepers>
  private leases: number[] = []

  constructor(follower: Follower, onChange: () => void) {
    super('locks', follower, onChange)
    this.keepers = new RefreshedAnswer<Keepers>(async () => {
      const { leases } = this
      return { leases, list: await follower.askClients({ leases }) }
    }, onChange)
  }

  protected async read(prefix: string, start: number | null): Promise<LockPage> {
    const locks: ListedLock[] = []
    let count = 0
    for await (const lock of this.follower.citizen.listLocks({ prefix })) {
      if (locks.length === ROWS) return { locks, next: count, readAt: systemClock.now() }
      if (count++ >= (start ?? 0)) locks.push(lock)
    }
    return { locks, next: null, readAt: systemClock.now() }
  }

  protected nextOf({ next }: LockPage): number | null {
    return next
  }

  protected contents({ locks, readAt }: LockPage): Child[] {
    const isLost = pauseOf(this.follower.priests) === 'no majority'
    const stale = isLost ? [remark('This was read while there was a majority, and may be out of date.')] : []
    if (locks.length === 0) return [remark('Nobody holds a lock here, or waits for one.'), ...stale]
    const shown = ({ holders, waiting }: ListedLock) => ({
      holders: holders.slice(0, NAMED_MAX),
      waiting: waiting.slice(0, NAMED_MAX),
    })
    this.leases = leasesOf(locks.map(shown))
    void this.keepers.refresh(`${Math.floor(systemClock.now() / CLIENTS_MS)}`)
    const { leases: asked = [], list = null } = this.keepers.answer ?? {}
    const keeperOf = ({ lease, client }: { lease: number; client: ClientIdentity | null }): Child[] => {
      return [
        html(
          'p',
          { class: 'keeper' },
          client
            ? clientLink(client, keeperLabel(client))
            : asked.includes(lease)
              ? `client ${clientLabel(null)}`
              : '…',
        ),
      ]
    }
    const rows = withClients(locks, list ?? { clients: [] }).map(({ name, holders, waiting }) => {
      const holding = named('ul', holders, (holder) => [
        `, token ${holder.token}, held for at least ${timeText(holder.heldMs + systemClock.now() - readAt)} `,
        !mayWrite(this.follower, name) && !operates(this.follower.team)
          ? ''
          : button('Free…', () => this.askFree(name, holder, holder.client), {
              'aria-label': `Free ${name}, token ${holder.token}`,
            }),
        ...keeperOf(holder),
      ])
      return {
        id: name,
        cells: [
          html('span', {}, ...breakable(oneLine(name))),
          holding,
          waiting.length === 0 ? '' : named('ol', waiting, keeperOf),
        ],
      }
    })
    return [...(list === null ? [] : untoldNotes(list)), table(['lock', 'held by', 'waiting'], rows), ...stale]
  }

  private askFree(name: string, { token, lease, value }: LockHolder, client: ClientIdentity | null): void {
    const who =
      client === null
        ? value || `Lease ${lease}`
        : `${value && `${value}, that is `}${keeperLabel(client)}${value && ','}`
    const why = `${who} holds ${name} with token ${token}. If it still runs, it gets no time to stop, and may go on working while the next one has the lock.`
    askFirst({ title: 'Free this lock?', why, label: 'Free', what: `Freeing ${name}` }, async () => {
      const { freed } = await this.follower.writer.freeLock(name, { token, lease })
      return freed > 0 ? null : 'Nothing was freed: this holder does not have the lock any more.'
    })
  }
}

/** Lists the first `NAMED_MAX` holders or waiters of a lock. */
function named<W extends ListedLock['waiting'][number]>(
  tag: 'ul' | 'ol',
  all: readonly W[],
  more: (one: W) => Child[],
): HTMLElement {
  const items = all.slice(0, NAMED_MAX).map((one) => {
    const who = `${one.value && ' '}${one.mode === 'shared' ? 'shared, ' : ''}lease ${one.lease}`
    return html('li', { 'data-name': one.lease }, html('b', {}, oneLine(one.value)), who, ...more(one))
  })
  const rest = all.length > NAMED_MAX ? [remark(`and ${countText(all.length - NAMED_MAX)} more`)] : []
  return html('div', {}, html(tag, {}, ...items), ...rest)
}
