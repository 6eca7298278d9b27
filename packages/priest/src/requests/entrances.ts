import type { Door } from '@paxon/messenger'
import type { Access } from '../rights/access.js'
import type { CitizensDoor } from './citizens-door.js'
import type { Here } from './in-process.js'

type Open = (door: Door) => Here & { close(): void }

interface Entrance extends Here {
  readonly ended: AbortSignal
  close(): void
}

/** The ways by which citizens in the priest's own process reach it. Each is made when it is first needed. */
export class Entrances {
  private readonly door: CitizensDoor
  private readonly access: Pick<Access, 'rightsOf' | 'onChange'>
  private readonly open: Open
  /** By the version of an account, or else by the entry; null for all rights, and undefined for the program's own. */
  private readonly all = new Map<number | string | null | undefined, Entrance>()

  constructor(door: CitizensDoor, access: Entrances['access'], open: Open) {
    this.door = door
    this.access = access
    this.open = open
    access.onChange(() => this.closeEnded())
  }

  /**
   * @param entry of a citizen of the door for HTTP; undefined for the program's own citizens
   * @param version of the account of that name. Its entrance is closed when it ends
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
    this.closeEnded()
    return entrance
  }

  close(): void {
    for (const entrance of this.all.values()) entrance.close()
  }

  private closeEnded(): void {
    for (const [key, entrance] of this.all) {
      if (typeof key !== 'number' || this.access.rightsOf('', key) !== undefined) continue
      this.all.delete(key)
      entrance.close()
    }
  }
}
