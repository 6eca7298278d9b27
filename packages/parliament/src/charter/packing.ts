import { readFileSync } from 'node:fs'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { fileJson } from '@paxon/wire'

/**
 * The package.json above a folder whose `files` may include that folder; null if there is none. yarn and pnpm then pack
 * it, whatever an ignore file in it says.
 */
export function manifestThatPacks(folder: string): string | null {
  for (let above = resolve(folder); above !== dirname(above); ) {
    above = dirname(above)
    const [top] = relative(above, folder).split(sep)
    const manifest = join(above, 'package.json')
    const starts = filesOf(manifest).map((pattern) => pattern.replace(/^\.?\//, '').split('/')[0] ?? '')
    if (starts.some((start) => start === top || /^(?:\**|\.)$/.test(start))) return manifest
  }
  return null
}

function filesOf(manifest: string): string[] {
  try {
    const { files } = Object(fileJson(readFileSync(manifest)))
    return Array.isArray(files) ? files.map(String) : []
  } catch {
    return []
  }
}
