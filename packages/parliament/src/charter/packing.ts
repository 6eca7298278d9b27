import { readFileSync } from 'node:fs'
import { dirname, join, relative, resolve, sep } from 'node:path'
import { fileJson } from '@paxon/wire'

/**
 * Returns the path of a parent package.json whose `files` may include `folder`, or null. yarn and pnpm would then
 * publish the folder, regardless of any ignore file in it.
 */
export function manifestThatPacks(folder: string): string | null {
  for (let above = resolve(folder); above !== dirname(above);) {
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
