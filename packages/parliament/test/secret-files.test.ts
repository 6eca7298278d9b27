import { mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Clock } from '@paxon/messenger'
import { temporaryFolder } from '../../../testing/folder.ts'
import { readSecrets } from '../src/reloading/secrets.ts'

const sesame = (name: string) => `open sesame for ${name}`
const BILLING = { secretFiles: ['billing.secret'], read: ['cfg/'], write: ['billing/'] }
const AT_START = {
  secret: sesame('all'),
  acceptSecrets: [sesame('yesterday')],
  rights: { billing: { secrets: [sesame('billing')], read: ['cfg/'], write: ['billing/'] } },
}

let dir = ''
const path = (name: string) => join(dir, name)
const write = (name: string, content: string | Uint8Array) => writeFileSync(path(name), content)
const writeRights = (rights: unknown) => write('rights.json', JSON.stringify(rights))
const flags = () => ({ 'secret-file': path('secret'), 'accept-secrets': path('accepted'), rights: path('rights.json') })

beforeEach(() => {
  dir = temporaryFolder()
  mkdirSync(path('accepted'))
  write('secret', `${sesame('all')}\n`)
  write('accepted/old', sesame('yesterday'))
  write('billing.secret', sesame('billing'))
  writeRights({ billing: BILLING })
})

/** `again()` reads once more, and returns what is in force and what was warned of by that. */
async function followed() {
  const files = await readSecrets(flags())
  const warned: string[] = []
  let timer: () => unknown = () => {}
  const clock: Clock = {
    now: () => 0,
    after(_ms, call) {
      timer = call
      return () => {}
    },
  }
  const [ignore, warn] = [() => {}, (_: unknown, text: string) => void warned.push(text)]
  files?.follow({ debug: ignore, info: ignore, warn, error: warn }, ignore, clock)
  return async () => {
    await timer()
    expect(warned.join()).not.toContain('sesame')
    return { secrets: files?.value.secrets, warned: warned.splice(0) }
  }
}

test('a file is one secret however many lines it has, and names with a dot are left out', async () => {
  write('accepted/long', `${sesame('one')}\n${sesame('two')}\n`)
  write('accepted/.old.swp', sesame('an editor'))
  mkdirSync(path('accepted/..data'))
  const acceptSecrets = [`${sesame('one')}\n${sesame('two')}`, sesame('yesterday')]
  expect((await readSecrets(flags()))?.value.secrets).toEqual({ ...AT_START, acceptSecrets })
})

test.each<[string, (text: string) => string | Uint8Array]>([
  ['with a byte order mark and CRLF', (text) => `\uFEFF${text.replaceAll('\n', '\r\n')}\r\n`],
  ['in UTF-16', (text) => Buffer.from(`\uFEFF${text}\r\n`, 'utf16le')],
])('files %s are read like clean ones', async (_, saved) => {
  write('rights.json', saved(JSON.stringify({ billing: BILLING }, null, 2)))
  write('secret', saved(sesame('all')))
  write('accepted/old', saved(sesame('yesterday')))
  write('billing.secret', saved(sesame('billing')))
  expect((await readSecrets(flags()))?.value.secrets).toEqual(AT_START)
})

const withShop = (shop: unknown) => () => writeRights({ billing: BILLING, shop })

describe.each<[what: string, spoil: () => void, named: RegExp]>([
  ['an empty secret', () => write('secret', ''), /secret is empty/],
  ['a secret that is gone', () => rmSync(path('secret')), /secret .*ENOENT/],
  ['a short accepted secret', () => write('accepted/old', 'sesame'), /old .*16/],
  ['a new accepted file that is empty', () => write('accepted/new', ''), /new is empty/],
  ['a folder that is gone', () => rmSync(path('accepted'), { recursive: true }), /accepted .*ENOENT/],
  ['nine accepted secrets', () => [...'12345678'].map((n) => write(`accepted/${n}`, sesame(n))), /9 .*8/],
  ['the empty secret of an entry', () => write('billing.secret', ''), /file 1 .*billing .*empty/],
  ['empty rights', () => write('rights.json', ''), /rights.json is empty/],
  ['rights that end too early', () => write('rights.json', '{"billing": {"read": ['), /rights.json .*line 1/],
  ['rights that are too large', () => write('rights.json', ' '.repeat(300_000)), /rights.json .*262144/],
  ['an entry that stands twice', () => write('rights.json', '{"a":{},\n"a":{}}'), /"a" twice/],
  ['a list of entries', () => writeRights([BILLING]), /rights.json.* not an object/],
  ['an unknown field', withShop({ secretFiles: [], writes: [] }), /rights.json.* shop .*"writes".*"write"/],
  ['a field in another case', withShop({ secretFiles: [], READ: [] }), /shop .*"READ".*"read"/],
  ['a secret in an unknown field', withShop({ secrets: [sesame('shop')] }), /shop .*"secrets"/],
  ['a secret in place of an entry', withShop(sesame('shop')), /shop is not an object/],
  ['a path with a zero in it', withShop({ secretFiles: [`${sesame('shop')}\0`] }), /file 1 .*shop/],
  ['an entry without secretFiles', withShop({ read: [] }), /"secretFiles" .*shop/],
  ['a prefix that is no list', withShop({ secretFiles: [], write: 'shop/' }), /"write" .*shop/],
  ['one secret for two entries', withShop(BILLING), /rights.json.* billing and shop/],
  ['an entry with the shared secret', withShop({ secretFiles: ['secret'] }), /shop .*main secret/],
  ['the secret of an entry among the accepted', () => write('accepted/b', sesame('billing')), /billing .*main secret/],
])('%s', (_, spoil, named) => {
  test('keeps a process from starting, with one sentence', async () => {
    spoil()
    const error = await readSecrets(flags()).catch((thrown) => thrown)
    expect(error).toMatchObject({ code: 'USAGE', message: expect.stringMatching(named) })
    expect(error.message).not.toMatch(/sesame|\n/)
  })

  test('changes nothing while it runs, and is logged once', async () => {
    const again = await followed()
    spoil()
    expect(await again()).toEqual({ secrets: AT_START, warned: [expect.stringMatching(named)] })
    expect(await again()).toEqual({ secrets: AT_START, warned: [] })
  })
})

describe('a file that is gone', () => {
  const withoutSecret = { billing: { ...AT_START.rights.billing, secrets: [] } }

  describe.each([
    ['billing.secret', withoutSecret, /missing file: secret file 1 .*billing .*does not exist/],
    ['rights.json', {}, /missing file: .*rights.json does not exist/],
  ])('%s', (name, rights, named) => {
    test('takes its access away at the third poll, and gives it back when it returns', async () => {
      const [again, content] = [await followed(), readFileSync(path(name))]
      for (const _ of ['first', 'second']) {
        rmSync(path(name))
        expect((await again()).secrets).toEqual(AT_START)
        expect((await again()).secrets).toEqual(AT_START)
        expect(await again()).toEqual({ secrets: { ...AT_START, rights }, warned: [expect.stringMatching(named)] })
        expect(await again()).toEqual({ secrets: { ...AT_START, rights }, warned: [] })
        write(name, content)
        expect(await again()).toEqual({ secrets: AT_START, warned: [] })
      }
    })

    test('lets a process start, with one warning', async () => {
      rmSync(path(name))
      const again = await followed()
      expect(await again()).toEqual({ secrets: { ...AT_START, rights }, warned: [expect.stringMatching(named)] })
    })
  })

  test.each<[string, () => void, object]>([
    ['the secret of an entry, beside a broken rights file', () => write('rights.json', '{'), { rights: withoutSecret }],
    [
      'the folder of accepted secrets too',
      () => rmSync(path('accepted'), { recursive: true }),
      { acceptSecrets: [], rights: withoutSecret },
    ],
    ['but never the main secret', () => rmSync(path('secret')), { rights: withoutSecret }],
  ])('%s', async (_, spoil, changed) => {
    const again = await followed()
    spoil()
    rmSync(path('billing.secret'))
    await again()
    await again()
    expect((await again()).secrets).toEqual({ ...AT_START, ...changed })
  })

  test('an accepted secret, although a link to it is left in the folder', async () => {
    renameSync(path('accepted/old'), path('old'))
    symlinkSync(path('old'), path('accepted/old'))
    const again = await followed()
    rmSync(path('old'))
    await again()
    expect((await again()).secrets).toEqual(AT_START)
    expect((await again()).secrets).toEqual({ ...AT_START, acceptSecrets: [] })
  })

  test('a secret in place of its file is not shown', async () => {
    withShop({ secretFiles: [sesame('shop')] })()
    expect((await (await followed())()).warned).toEqual([expect.stringMatching(/file 1 .*shop .*does not exist/)])
  })
})

test('a file that cannot be used does not keep the others from changing', async () => {
  const again = await followed()
  write('rights.json', '{')
  rmSync(path('accepted/old'))
  expect((await again()).secrets).toEqual({ ...AT_START, acceptSecrets: [] })
  write('secret', '')
  writeRights({ billing: { secretFiles: [] } })
  expect((await again()).secrets).toEqual({ ...AT_START, acceptSecrets: [], rights: { billing: { secrets: [] } } })
})

test('a secret in place of the folder of accepted secrets is not shown', async () => {
  const error = await readSecrets({ ...flags(), 'accept-secrets': sesame('yesterday') }).catch((thrown) => thrown)
  expect(error).toMatchObject({ code: 'USAGE', message: expect.stringMatching(/ENOENT.*--accept-secrets/) })
  expect(error.message).not.toContain('sesame')
})

test('rights need a secret, and prefixes need the key-value law', async () => {
  const usage = (named: RegExp) => ({ code: 'USAGE', message: expect.stringMatching(named) })
  await expect(readSecrets({ ...flags(), 'secret-file': null })).rejects.toMatchObject(usage(/--secret-file/))
  await expect(readSecrets({ ...flags(), law: 'bank.js' })).rejects.toMatchObject(usage(/billing .*law/))
})
