import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/**
 * The licences of the packages that a bundle contains code of.
 * @param {string} root the folder that the paths begin at
 * @param {string[]} inputs the files that went into the bundle
 * @returns {string[]} a text for each package
 */
export function licencesOf(root, inputs) {
  const folders = new Set(inputs.flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path) ?? []))
  return [...folders].sort().map((folder) => {
    const read = (file) => readFileSync(join(root, folder, file), 'utf8')
    const { name, version } = JSON.parse(read('package.json'))
    const file = readdirSync(join(root, folder)).find((each) => /^licen[cs]e/i.test(each))
    if (file === undefined) throw new Error(`${name} is copied into the bundles, but has no file with its licence`)
    return `===== ${name} ${version} =====\n\n${read(file).trim()}\n`
  })
}
