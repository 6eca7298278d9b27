import type { Door } from '@paxon/messenger'
import type { Access } from '../rights/access.ts'
import type { CitizensDoor } from './citizens-door.ts'
import type { Here } from './in-process.ts'

type Key = number | string | null | undefined
type Open = (door: Door) => Here & { close(): void }

interface Entrance extends Here {
  readonly ended: AbortSignal
  close(): void
}

/** The in-process endpoints of a priest, one per set of rights, created on first use. */
export class Entrances {
  private readonly door: CitizensDoor
  private readonly access: Pick<Access, 'rightsOf' | 'onChange'>
  private readonly open: Open
  /**
   * Keyed by account version or rights entry name; null for all rights, undefined for the embedding program's citizens.
   */
  private readonly all = new Map<Key, Entrance>()

  constructor(door: CitizensDoor, access: Entrances['access'], open: Open) {
    this.door = door
    this.access = access
    this.open = open
    access.onChange((change) => this.closeEnded(change?.revoked.map(({ version }) => version) ?? this.all.keys()))
  }

  /**
   * @param entry the rights entry of an HTTP caller; undefined for the embedding program's citizens
   * @param version the account version, if `entry` is an account. The entrance closes when that version is revoked
   */
  as(entry: string | null | undefined, version?: number): Entrance {
    const known = this.all.get(version ?? entry)
    if (known !== undefined) return known
    const here = this.open(entry === undefined ? this.door : this.door.forHttp(entry, version))
    const ending = new AbortController()
    const close = () => {
      ending.abort()
      here.close()
    }
    const entrance = { ...here, ended: ending.signal, close }
    this.all.set(version ?? entry, entrance)
    this.closeEnded([version])
    return entrance
  }

  close(): void {
    for (const entrance of this.all.values()) entrance.close()
  }

  private closeEnded(keys: Iterable<Key>): void {
    for (const key of keys) {
      const entrance = this.all.get(key)
      if (entrance === undefined || typeof key !== 'number' || this.access.rightsOf('', key) !== undefined) continue
      this.all.delete(key)
      entrance.close()
    }
  }
}
