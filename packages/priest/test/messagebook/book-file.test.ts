import fs, { appendFileSync, mkdtempSync, readFileSync, renameSync, rmSync, truncateSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openBookFile } from '../../src/messagebook/book-file.ts'

describe('the file of a messagebook', () => {
  let folder: string
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'paxon-book-'))
  })
  afterEach(() => {
    jest.restoreAllMocks()
    rmSync(folder, { recursive: true })
  })

  test("is its owner's alone", () => {
    const path = join(folder, 'messagebook.jsonl')
    openBookFile(path).close()
    expect(fs.statSync(path).mode & 0o777).toBe(0o600)
  })

  test('takes lines in parts, and continues where a write took only some of them', () => {
    const path = join(folder, 'messagebook.jsonl')
    const file = openBookFile(path)
    const { writevSync } = fs
    const parts = ['{"seq":1,', '"value":', '"x"}\n', '{"seq":2}\n'].map((text) => Buffer.from(text))
    const whole = Buffer.concat(parts).toString()
    for (let short = 0; short <= whole.length; short++) {
      jest
        .spyOn(fs, 'writevSync')
        .mockImplementationOnce((fd) => writevSync(fd, [Buffer.from(whole).subarray(0, short)]))
      file.append(parts)
    }
    file.append(parts)
    file.append([])
    file.close()
    expect(readFileSync(path, 'utf8')).toBe(whole.repeat(whole.length + 2))
  })

  test('is closed again where it cannot be read when it is opened', () => {
    const closeSync = jest.spyOn(fs, 'closeSync')
    jest.spyOn(fs, 'fstatSync').mockImplementationOnce(() => {
      throw new Error('EIO')
    })
    expect(() => openBookFile(join(folder, 'messagebook.jsonl'))).toThrow('EIO')
    expect(closeSync).toHaveBeenCalledTimes(1)
  })

  test('is continued, and a line that a killed priest left incomplete is ended', () => {
    const path = join(folder, 'messagebook.jsonl')
    const first = openBookFile(path)
    expect(first.seq).toBe(0)
    first.append([Buffer.from('{"seq":1}\n{"seq":2}\n')])
    first.close()
    appendFileSync(path, '{"seq":3,"ty')
    const second = openBookFile(path)
    expect(second.seq).toBe(3)
    second.append([Buffer.from('{"seq":4}\n')])
    second.close()
    expect(readFileSync(path, 'utf8')).toBe('{"seq":1}\n{"seq":2}\n{"seq":3,"ty\n{"seq":4}\n')
    const third = openBookFile(path)
    expect(third.seq).toBe(4)
    third.close()
  })

  test.each(['', '{"seq":3,'])(
    'ends within a line where a full disk takes no more than "%s" of what is appended',
    (taken) => {
      const path = join(folder, 'messagebook.jsonl')
      const file = openBookFile(path)
      file.append([Buffer.from('{"seq":1}\n{"seq":2}\n')])
      const { writeSync } = fs
      const write = jest.spyOn(fs, 'writeSync')
      write.mockImplementationOnce((fd) => {
        if (taken !== '') writeSync(fd, taken)
        throw Object.assign(new Error('no space'), { code: 'ENOSPC' })
      })
      expect(() => file.append([Buffer.from('{"seq":3}\n')])).toThrow('no space')
      write.mockRestore()
      file.close()
      const again = openBookFile(path)
      expect(again.seq).toBe(taken === '' ? 2 : 3)
      again.close()
      expect(readFileSync(path, 'utf8')).toBe(`{"seq":1}\n{"seq":2${taken === '' ? '' : `}\n${taken}`}\n`)
    },
  )

  test.each<[string, (path: string) => void]>([
    ['renamed', (path) => renameSync(path, `${path}.1`)],
    ['removed', (path) => rmSync(path)],
    ['emptied', (path) => truncateSync(path)],
  ])('goes on at its path when it was %s, and says that its beginning is missing', (_, rotate) => {
    const path = join(folder, 'messagebook.jsonl')
    const file = openBookFile(path)
    file.append([Buffer.from('{"seq":1}\n')])
    rotate(path)
    for (const seq of [2, 3]) file.append([Buffer.from(`{"seq":${seq}}\n`)])
    file.close()
    expect(readFileSync(path, 'utf8')).toBe('{"v":1,"type":"Continued"}\n{"seq":2}\n{"seq":3}\n')
  })

  test('has its last seq found in front of a long line', () => {
    const path = join(folder, 'messagebook.jsonl')
    appendFileSync(path, `{"seq":8}\n{"seq":9,"value":"${'x'.repeat(200_000)}"}\n{"to`)
    const file = openBookFile(path)
    expect(file.seq).toBe(10)
    file.close()
  })
})
