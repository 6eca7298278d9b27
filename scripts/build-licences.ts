import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * The licences of the packages that a bundle contains code of.
 * @param root the folder that the paths begin at
 * @param inputs the files that went into the bundle
 * @returns a text for each package
 */
export function licencesOf(root: string, inputs: readonly string[]): string[] {
  const folders = new Set(inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []))
  return [...folders].sort().map((folder) => {
    const read = (file: string) => readFileSync(join(root, folder, file), 'utf8')
    const { name, version } = JSON.parse(read('package.json'))
    const file = readdirSync(join(root, folder)).find((each) => /^licen[cs]e/i.test(each))
    if (file === undefined) throw new Error(`${name} is copied into the bundles, but has no file with its licence`)
    return `===== ${name} ${version} =====\n\n${read(file).trim()}\n`
  })
}
