import { spawnSync } from 'node:child_process'
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { programOf, THIS_BUILD } from '../testing/processes/releases.js'

/** The lines for programmers compile as strict TypeScript, also those that are written as JavaScript. */

jest.setTimeout(120_000)

/** A block stands among others, so it may use names and modules that are not there, and so have no types. */
const OF_FRAGMENTS = [2304, 2307, 2552, 2593, 2834, 7006, 7016, 7019, 7031, 18004, 18046]
/** This page says which types its law in JavaScript lacks. */
const ONLY_JAVASCRIPT = /^STATE-MACHINE\.md-\d+-js/

test('each block compiles', () => {
  programOf()
  // Within the repository, the name `paxon` leads to the built package.
  const folder = mkdtempSync(join(THIS_BUILD, '.bench-types-'))
  try {
    const guides = readdirSync(join(THIS_BUILD, 'docs/programs')).map((page) => `programs/${page}`)
    for (const path of [...guides, 'reference/ADAPTERS.md', 'reference/CALLS.md', 'reference/PLATFORMS.md']) {
      const [page, text] = [basename(path), readFileSync(join(THIS_BUILD, 'docs', path), 'utf8')]
      // A block that begins with a brace is a part of another tool's settings.
      for (const { 1: kind, 2: code, index } of text.matchAll(/^```(js|ts)\n(?!\{)(.*?)^```/gms))
        writeFileSync(
          join(folder, `${page}-${text.slice(0, index).split('\n').length}-${kind}.mts`),
          `${code}export {}`,
        )
    }
    const files = readdirSync(folder)
    expect(files.length).toBeGreaterThan(40)
    const names =
      "const citizen: import('paxon').Citizen, Citizen: typeof import('paxon').Citizen, shutdown: AbortSignal, z: typeof import('zod').z"
    writeFileSync(join(folder, 'names.d.ts'), `declare ${names}`)
    const compilerOptions = { noEmit: true, strict: true, skipLibCheck: true, module: 'nodenext', types: ['node'] }
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions }))
    const compiler = join(THIS_BUILD, 'node_modules/typescript/bin/tsc')
    const { stdout, stderr } = spawnSync(process.execPath, [compiler], { cwd: folder, encoding: 'utf8' })
    const errors = `${stdout}${stderr}`.split(/\n(?=\S)/).filter((error) => {
      return (
        error !== '' &&
        !OF_FRAGMENTS.includes(Number(/ error TS(\d+)/.exec(error)?.[1])) &&
        !ONLY_JAVASCRIPT.test(error)
      )
    })
    expect(errors).toEqual([])
  } finally {
    rmSync(folder, { recursive: true })
  }
})
