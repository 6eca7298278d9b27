import { relative } from 'node:path'
import { PastStore } from '@paxon/archive'
import type { Host } from './host.ts'

/** What `history` and `export` read from the folder of a host. Its simulated disk knows only relative paths. */
export function storeOf({ disk, name }: Host, beforeAccess: (path: string) => void = () => {}): PastStore {
  const view = Object.create(disk)
  for (const call of ['list', 'size', 'read'] as const)
    view[call] = (path: string, from: number, length: number) => {
      beforeAccess(path)
      return disk[call](relative('.', path), from, length)
    }
  return PastStore.ofFolder(view, `island/${name}`)
}
