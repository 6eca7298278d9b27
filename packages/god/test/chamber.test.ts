import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { ParliamentError } from '@paxon/wire'
import { temporaryFolder } from '../../../testing/folder.ts'
import { type ChamberOptions, chamberPages } from '../src/index.ts'

const ORIGIN = 'http://127.0.0.1:4700'
const TOKEN = 'a1'.repeat(16)
const folder = temporaryFolder()
const site = join(folder, 'site')

beforeAll(() => {
  mkdirSync(site)
  writeFileSync(join(folder, 'secret.js'), 'secret')
})

function open(options: Partial<ChamberOptions> = {}) {
  const changed: string[] = []
  const pages = chamberPages({
    site: folder,
    token: TOKEN,
    origin: () => ORIGIN,
    facts: () => ({
      priests: [
        { name: 'alpha', url: 'ws://127.0.0.1:4701' },
        { name: 'beta', url: 'wss://b.example/parliament' },
      ],
      hasSecret: false,
      changes: ['absent', 'back'],
    }),
    change: async (name, change) => {
      changed.push(`${name} ${change}`)
    },
    ...options,
  })
  const post = async (body: unknown, origin: string | null = ORIGIN) =>
    (await pages.onPost('/priests', { origin, body: typeof body === 'string' ? body : JSON.stringify(body) })).status
  return { pages, changed, post }
}

const REQUEST = { token: TOKEN, priest: 'beta', change: 'absent' }

test('the page may load what comes with it, and talk to god and the priests', () => {
  writeFileSync(join(folder, 'live.html'), '<!doctype html>')
  const { status, body, headers = {} } = open().pages.onGet('/') ?? {}
  expect([status, body]).toEqual([200, '<!doctype html>'])
  expect(headers['content-type']).toBe('text/html; charset=utf-8')
  const policy = headers['content-security-policy']?.split('; ') ?? []
  expect(policy).toContain("default-src 'none'")
  expect(policy).toContain("script-src 'self'")
  expect(policy).toContain(
    "connect-src 'self' ws://127.0.0.1:4701 http://127.0.0.1:4701 wss://b.example https://b.example",
  )
  expect(policy).toContain("frame-ancestors 'none'")
})

test('the policy names a priest with an IPv6 address by its port, since browsers ignore such an address in it', () => {
  writeFileSync(join(folder, 'live.html'), '<!doctype html>')
  const facts = () => ({ priests: [{ name: 'alpha', url: 'wss://[fd00::1]:4701' }], hasSecret: false, changes: [] })
  expect(open({ facts }).pages.onGet('/')?.headers?.['content-security-policy']).toContain(
    "'self' wss://*:4701 https://*:4701;",
  )
})

test('no path leads out of the folder, or to other kinds of files', () => {
  const { pages } = open({ site })
  for (const path of ['/../secret.js', '/..%2fsecret.js', '//secret.js', '/secret.js', '/.', '/live', '/a.json', ''])
    expect(pages.onGet(path)).toBeNull()
})

test('whoever has the token changes a priest from the page', async () => {
  const { post, changed } = open()
  expect(await post(REQUEST)).toBe(200)
  expect(await post({ ...REQUEST, change: 'back' })).toBe(200)
  expect(changed).toEqual(['beta absent', 'beta back'])
})

test('a wrong token, and any token from elsewhere, change nothing', async () => {
  const { post, changed } = open()
  for (const token of [undefined, null, '', 'a1', `${TOKEN}0`, [TOKEN], 7])
    expect(await post({ ...REQUEST, token })).toBe(403)
  for (const body of ['', 'null', '[]', '7', '{', `token=${TOKEN}`]) expect(await post(body)).toBe(403)
  for (const origin of [null, 'null', 'http://127.0.0.1:4701', 'http://localhost:4700', `${ORIGIN}.evil.test`])
    expect(await post(REQUEST, origin)).toBe(403)
  expect(changed).toEqual([])
})

test('without a token nobody changes anything', async () => {
  const { post, changed } = open({ token: null })
  for (const token of [null, undefined, '', 'null']) expect(await post({ ...REQUEST, token })).toBe(403)
  expect(changed).toEqual([])
})

test('a priest or a change that there is not is refused, and what fails is told', async () => {
  const { post, changed } = open()
  expect(await post({ ...REQUEST, priest: 'omega' })).toBe(400)
  expect(await post({ ...REQUEST, priest: '../beta' })).toBe(400)
  expect(await post({ ...REQUEST, change: 'kill' })).toBe(400)
  expect(changed).toEqual([])
  const failing = open({
    change: async () => {
      throw new ParliamentError('BAD_REQUEST', 'beta is not connected')
    },
  })
  const answer = await failing.pages.onPost('/priests', { origin: ORIGIN, body: JSON.stringify(REQUEST) })
  expect(answer).toEqual({ status: 409, body: 'beta is not connected\n' })
})
