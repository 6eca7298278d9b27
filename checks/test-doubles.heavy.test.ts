import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { folderOf, LAST, programOf, THIS_BUILD } from '../testing/processes/releases.js'

/** A new member of an interface would break its test doubles, so new calls belong to classes with private members. */

jest.setTimeout(30_000)

/** It compiles against the types of the last release and against the present ones. */
const DOUBLES = `
import type { Citizen, JsonKeys, Mirror } from 'ENTRY'
declare const anything: any
type Job = { done: boolean }
class FakeMirror<Value> extends Map<string, Value> implements Mirror<Value> {
  ready = Promise.resolve(); done = Promise.resolve(); inTouch = true; decree = 1
  onChange() { return () => {} }
  onTouch() { return () => {} }
  close() {}
  // These two are steps of the changelog.
  invalid = new Set<string>()
  ;[Symbol.dispose]() {}
}
type Calls = 'get' | 'put' | 'putAll' | 'delete' | 'deletePrefix' | 'cas' | 'update' | 'register' | 'atomically' | 'in'
  | 'list' | 'page' | 'watch' | 'mirror'
const jobs: Pick<JsonKeys<Job>, Calls> = {
  get: anything, put: anything, putAll: anything, delete: anything, deletePrefix: anything, cas: anything,
  update: async () => ({ decree: 1, value: { done: true }, version: 1 }), register: anything, atomically: anything,
  in: anything, list: anything, page: anything, watch: anything, mirror: () => new FakeMirror<Job>(),
}
// @ts-expect-error Only the library makes a whole JsonKeys, so no program has to provide its new calls.
const whole: JsonKeys<Job> = anything as { [Name in keyof JsonKeys<Job>]: JsonKeys<Job>[Name] }
const cast = jobs as JsonKeys<Job>
const citizen: Pick<Citizen, 'json' | 'mirror'> = {
  json: <Input, Output>() => anything as JsonKeys<Input, Output>,
  mirror: () => new FakeMirror<string>(),
}
`

const NEW_CALLS = `
import type { Citizen, Mirror, Updated } from 'ENTRY'
declare const citizen: Citizen
const jobs = citizen.json<{ done: boolean }>('jobs/')
const plain: Updated = await citizen.expire('k', { ttlMs: 1 })
const typed: Updated<{ done: boolean }> = await jobs.expire('k', { ttlMs: null })
const keys: Mirror = await citizen.waitFor({ prefix: '' }, ({ size }) => size > 0)
const done: Mirror<{ done: boolean }> = await jobs.waitFor({ key: 'a' }, (all) => [...all.values()].every((job) => job.done))
// @ts-expect-error
citizen.expire('k', 30)
// @ts-expect-error
citizen.expire('k', {})
// @ts-expect-error
citizen.waitFor({ key: 'k' }, async () => true)
`

test('the doubles of a mirror and of typed keys still compile, and the new calls need no ?.', () => {
  programOf()
  // There the declarations find the packages that others have written.
  const cache = join(THIS_BUILD, 'node_modules/.cache')
  mkdirSync(cache, { recursive: true })
  const folder = mkdtempSync(join(cache, 'paxon-doubles-'))
  try {
    cpSync(join(folderOf(LAST.release), 'dist/types'), folder, { recursive: true })
    const [released, present] = ['./parliament/library.js', '../../../dist/types/parliament/library.js']
    const programs = {
      'released.mts': DOUBLES.replace('ENTRY', released),
      'present.mts': DOUBLES.replace('ENTRY', present),
      'new-calls.mts': NEW_CALLS.replace('ENTRY', present),
    }
    for (const [name, code] of Object.entries(programs)) writeFileSync(join(folder, name), code)
    const compilerOptions = { noEmit: true, strict: true, skipLibCheck: true, module: 'nodenext', types: ['node'] }
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: Object.keys(programs) }))
    const compiler = join(THIS_BUILD, 'node_modules/typescript/bin/tsc')
    const { stdout, stderr, status } = spawnSync(process.execPath, [compiler], { cwd: folder, encoding: 'utf8' })
    expect([status, stdout + stderr]).toEqual([0, ''])
  } finally {
    rmSync(folder, { recursive: true })
  }
})
