import { chmodSync, mkdtempSync, rmSync, statSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { isName } from '@paxon/synod'
import { privateFolder } from '../src/compile-cache.ts'

let parent: string
let folder: string
beforeEach(() => {
  parent = mkdtempSync(join(tmpdir(), 'cache-'))
  folder = privateFolder(parent) ?? ''
})
afterEach(() => {
  jest.restoreAllMocks()
  rmSync(parent, { recursive: true })
})

test("the folder of the compile cache is made for its user alone, is found again, and is no priest's", () => {
  expect(statSync(folder).mode & 0o777).toBe(0o700)
  expect(privateFolder(parent)).toBe(folder)
  expect(isName(basename(folder))).toBe(false)
})

test('there is no cache in a folder that others can write to, or behind a link', () => {
  chmodSync(folder, 0o777)
  expect(privateFolder(parent)).toBeNull()
  rmSync(folder, { recursive: true })
  symlinkSync(parent, folder)
  expect(privateFolder(parent)).toBeNull()
})

test('there is no cache in a folder of another user, or where none can be made', () => {
  expect(privateFolder(join(parent, 'missing'))).toBeNull()
  jest.spyOn(process, 'geteuid').mockReturnValue(statSync(parent).uid + 1)
  expect(privateFolder(parent)).toBeNull()
})
