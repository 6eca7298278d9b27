import { SimulatedDisk } from '@paxon/ledger'
import type { HostOptions } from './host.ts'
import type { Island } from './island.ts'

/** Copies the folders of priests from their hosts onto one disk, as `/island/NAME`. */
export class Folders {
  private readonly island: Island
  private readonly books = new Map<string, Buffer[]>()

  constructor(island: Island) {
    this.island = island
  }

  /** The options with which a priest keeps a messagebook. */
  bookOf(name: string): HostOptions {
    const parts = this.books.get(name) ?? []
    this.books.set(name, parts)
    const append = (more: readonly Uint8Array[]) => void parts.push(Buffer.concat(more))
    const openBookFile = () => {
      const seq = Buffer.concat(parts).toString().split('\n').length - 1
      return { seq, at: () => 0, append, close: () => {} }
    }
    return { messagebook: 'whole', openBookFile }
  }

  /** @param disk has the folders of other priests already */
  copy(
    names: readonly string[],
    disk = new SimulatedDisk({ random: () => 0.5, later: queueMicrotask }),
  ): SimulatedDisk {
    for (const name of names) {
      const from = this.island.host(name).disk
      disk.makeFolder(`/island/${name}`)
      disk.putBack(`/island/${name}`, from.copyOf(from.absolute(`island/${name}`)))
      const parts = this.books.get(name)
      if (parts === undefined) continue
      const [file, bytes] = [disk.create(`/island/${name}/messagebook.jsonl`), Buffer.concat(parts)]
      for (let at = 0; at < bytes.length;) at += file.write(bytes.subarray(at), at)
    }
    return disk
  }
}
