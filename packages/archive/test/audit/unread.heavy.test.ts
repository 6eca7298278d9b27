import fs from 'node:fs'
import { join } from 'node:path'
import { NodeDisk } from '@paxon/ledger'
import { diskOf, longReign, sound } from '../../../../testing/archive/island.ts'
import { temporaryFolder } from '../../../../testing/folder.ts'
import { audit, auditJson, auditProse, figure, ledgerLines, openArchive, openBook } from '../../src/index.ts'

let dir = ''
const disk = new NodeDisk()
const PAGE = '00000009.page'

/** The sound ledgers, on the disk of this machine. */
beforeEach(() => {
  dir = temporaryFolder()
  const island = diskOf(sound())
  for (const name of Object.keys(sound())) {
    fs.mkdirSync(join(dir, name, 'ledger'), { recursive: true })
    for (const file of island.list(`/island/${name}/ledger`) ?? []) {
      const path = `/island/${name}/ledger/${file}`
      fs.writeFileSync(join(dir, name, 'ledger', file), island.read(path, 0, island.size(path)))
    }
  }
})

const brokenLink = (...path: string[]) => fs.symlinkSync('nowhere', join(dir, ...path))
const folder = (...path: string[]) => fs.mkdirSync(join(dir, ...path))

function audited(trace = false) {
  const report = audit(disk, dir, { trace })
  if (report === null) throw new Error('there was nothing to check')
  return { json: auditJson(report), prose: [...auditProse(report)].join('\n') }
}

test.each([1, 3])('what lies in a page that %i ledgers cannot read is not lost', (count) => {
  const island = longReign(200)
  const size = island.size.bind(island)
  const refused = ['alpha', 'beta', 'gamma'].slice(0, count).map((name) => `/island/${name}/ledger/00000002.page`)
  island.size = (path) => {
    if (refused.includes(path)) throw Object.assign(new Error('EACCES'), { code: 'EACCES' })
    return size(path)
  }
  const report = audit(island, '/island')
  expect(report?.violations).toEqual([])
  expect(report?.unread.map(({ file }) => `/island/${file}`)).toEqual(refused)
  expect(report?.unknownHolders).toBeGreaterThanOrEqual(count === 3 ? 10 : 0)
})

describe.each([
  ['a broken link', brokenLink, 'ENOENT'],
  ['a folder', folder, 'EISDIR'],
])('%s', (_, make, code) => {
  test('in the place of a page is named, and all else is checked', () => {
    make('beta', 'ledger', PAGE)
    const { json, prose } = audited()
    const file = `beta/ledger/${PAGE}`
    expect(json).toMatchObject({ ok: true, checked: { priests: 3, decrees: 5, votes: 12 }, unreadLines: [] })
    expect(json.unread).toEqual([{ file, why: expect.stringContaining(code) }])
    expect(prose).toMatch(new RegExp(`1 file.*\n  ${file}: ${code}`))
    expect(figure(disk, dir, 3)).toEqual(figure(diskOf(sound()), '/island', 3))
  })

  test('in the place of a page is told by who prints the ledger', () => {
    make('beta', 'ledger', PAGE)
    const reading = openArchive(disk, join(dir, 'beta'))
    expect([...ledgerLines(reading, 'json')]).toHaveLength(6)
    expect(reading.findings).toEqual([expect.stringMatching(`^${PAGE}: .*${code}`)])
  })

  test('in the place of a messagebook is named', () => {
    make('beta', 'messagebook.jsonl')
    const { json } = audited(true)
    expect(json).toMatchObject({
      ok: true,
      unread: [{ file: 'beta/messagebook.jsonl', why: expect.stringContaining(code) }],
    })
    expect(() => openBook(disk, join(dir, 'beta'))).toThrow(
      expect.objectContaining({ code: 'USAGE', message: expect.stringContaining(code) }),
    )
  })

  test('in the place of all pages leaves nothing to check, and the error names it', () => {
    for (const name of Object.keys(sound())) {
      fs.rmSync(join(dir, name, 'ledger'), { recursive: true })
      folder(name, 'ledger')
      make(name, 'ledger', PAGE)
    }
    expect(() => audit(disk, dir)).toThrow(
      expect.objectContaining({ code: 'USAGE', message: expect.stringContaining(`alpha/ledger/${PAGE}`) }),
    )
  })
})

test.each([1, 2, 3])('%i copies that lack the page which their priests began meanwhile are no violation', (count) => {
  const island = longReign(110)
  for (const name of ['alpha', 'beta', 'gamma'].slice(0, count)) {
    const pages = `/island/${name}/ledger`
    island.remove(`${pages}/${island.list(pages)?.findLast((file) => file.endsWith('.page'))}`)
  }
  const report = audit(island, '/island')
  expect(report?.violations).toEqual([])
  expect(report?.priests[0]?.findings).toEqual([expect.stringMatching(/\.page is missing/)])
})
