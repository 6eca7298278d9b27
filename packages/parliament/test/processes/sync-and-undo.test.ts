import { writeFileSync } from 'node:fs'
import { Citizen } from '@paxon/citizen'
import { Terminal } from './terminal.ts'

/** What users of `import --sync` and `undo` type and read. plans.heavy.test.ts has the states that result. */

const terminal = new Terminal()
let url: string
let citizen: Citizen
beforeAll(async () => {
  url = (await terminal.raiseOnePriest()).url
  citizen = new Citizen({ at: url })
})
afterAll(() => {
  citizen.close()
  return terminal.clear()
})

async function keysUnder(prefix: string) {
  const { entries } = await citizen.page({ prefix })
  return Object.fromEntries(entries.map(({ key, value }) => [key.slice(prefix.length), value]))
}

/** Runs the line that a message ends with in a real shell, with none of the variables of the first command. */
function paste(printed: string, after: string, input = '') {
  const line = printed.slice(printed.lastIndexOf(after) + after.length).split('\n')[0]
  return terminal.run([], { shell: `program=$1; parliament() { "$0" "$program" "$@"; }; ${line}`, input })
}

function deploy(prefix: string, yaml: string, ...flags: string[]) {
  writeFileSync(terminal.path('app.yaml'), yaml)
  return terminal.run(['import', 'app.yaml', '--prefix', prefix, '--sync', ...flags])
}

test('a deploy is one decree, shows no values, and writes nothing the second time', async () => {
  await citizen.put('shop2/a', 'kept')
  await deploy('shop/', 'host: old\nport: 1\nservers: [a, b]')
  await citizen.put('shop/session', 'x', { ttlMs: 600_000 })
  const yaml = 'host: hush\nport: 1\nservers: [a]\nmore: hush'
  const dry = await deploy('shop/', yaml, '--dry-run')
  expect(dry.stdout).toBe('add\tshop/more\t"hush"\nchange\tshop/host\t"old"\t"hush"\ndelete\tshop/servers/1\t"b"\n')
  const { code, stdout, stderr } = await deploy('shop/', yaml)
  const { version } = await citizen.get('shop/host')
  expect([code, stderr]).toEqual([0, expect.stringContaining('shop/session')])
  expect(stdout).toContain('delete\tshop/servers/1\n')
  expect(stdout).toContain(`parliament undo shop/ --prefix --decrees ${version}\n`)
  expect(stdout).not.toContain('hush')
  expect(await keysUnder('shop')).toEqual({
    '/host': 'hush',
    '/more': 'hush',
    '/port': '1',
    '/servers/0': 'a',
    '/session': 'x',
    '2/a': 'kept',
  })
  expect(JSON.parse((await deploy('shop/', yaml, '--json')).stdout)).toEqual({
    decree: 0,
    result: {
      ...{ ok: true, written: 0, deleted: 0, unchanged: 4, changes: [], decrees: null, undo: null },
      leftOut: [{ key: 'shop/session', why: 'expiring' }],
    },
  })
})

test('--sync is hard to misuse', async () => {
  await deploy('safe/', '{a: 1, b: 2, c: 3}')
  const piped = ['import', '--format', 'env', '--prefix', 'safe/', '--sync']
  writeFileSync(terminal.path('sync.json'), '{"sync":true,"yes":true}')
  const refusals = [
    [/no keys/, () => deploy('safe/', '{}', '--yes')],
    [/--if-absent/, () => deploy('safe/', 'a: 1', '--if-absent')],
    [/"safe2\/"/, () => deploy('safe', 'a: 1')],
    [/--prefix/, () => terminal.run(['import', 'app.yaml', '--sync'])],
    [/--yes is for/, () => terminal.run(['import', 'app.yaml', '--yes'])],
    [/2 of the 3.*--yes/, () => deploy('safe/', 'a: 5', '--config', 'sync.json')],
    [/pipe.*--yes/, () => terminal.run(piped, { input: 'a=5\nb=2' })],
  ] as const
  for (const [message, run] of refusals)
    expect(await run()).toMatchObject({ code: 2, stderr: expect.stringMatching(message) })
  expect(await keysUnder('safe/')).toEqual({ a: '1', b: '2', c: '3' })
  expect(await terminal.run(piped, { input: 'a=5\nb=2\nc=3' })).toMatchObject({ code: 0 })
  expect(await terminal.run([...piped, '--yes'], { input: 'a=5' })).toMatchObject({ code: 0 })
  expect(await keysUnder('safe/')).toEqual({ a: '5' })
  expect(await deploy('safe.', 'a: {b: 1}', '--separator', '.')).toMatchObject({ code: 0 })
})

test('a deploy of profiles needs their numbers, in the order of the file', async () => {
  const profile = (name: string) => `#---\nspring.profiles=${name}\ndb=${name}\n`
  writeFileSync(terminal.path('app.properties'), `time=5\ndb=none\n${profile('dev')}fake=true\n${profile('prod')}`)
  const run = (...flags: string[]) => terminal.run(['import', 'app.properties', '--prefix', 'db/', '--sync', ...flags])
  for (const flags of [[], ['--document', '3,1']])
    expect(await run(...flags)).toMatchObject({ code: 2, stderr: expect.stringContaining('1,3') })
  expect(await run('--document', '1,3')).toMatchObject({ code: 0, stderr: expect.stringContaining('document 2 of') })
  expect(await keysUnder('db/')).toEqual({ time: '5', db: 'prod', 'spring.profiles': 'prod' })
})

test('a deploy without keys names the line that deletes all', async () => {
  await citizen.put('no keys/a', '1')
  expect(await paste((await deploy('no keys/', '{}')).stderr, 'under the prefix: ')).toMatchObject({ code: 0 })
  expect(await keysUnder('no keys/')).toEqual({})
})

test('a deploy is no success while a key of its file is going to expire', async () => {
  await citizen.put('brief/log', 'debug', { ttlMs: 600_000 })
  for (const code of [3, 1])
    expect(await deploy('brief/', '{log: info, port: 1}')).toMatchObject({
      code,
      stderr: expect.stringContaining('"brief/log"'),
    })
  await citizen.delete('brief/log')
  expect(await deploy('brief/', '{log: info, port: 1}')).toMatchObject({ code: 0 })
})

test('an undo is no success while a permanent key is bridged by one that is going to expire', async () => {
  await citizen.putAll(Object.entries({ 'bridged/host': 'db1', 'bridged/port': '5432' }))
  const { decree } = await citizen.deletePrefix('bridged/')
  await citizen.put('bridged/host', 'spare', { ttlMs: 600_000 })
  const { code, stderr } = await terminal.run(['undo', 'bridged/', '--prefix', '--decrees', `${decree}`])
  expect([code, (await citizen.get('bridged/port')).value]).toEqual([3, '5432'])
  expect((await paste(stderr, 'the earlier values: ')).stdout).toContain('db1')
})

test.each(['properties', 'env', 'yaml', 'json'])('a merge conflict in a .%s file is named', async (extension) => {
  writeFileSync(terminal.path(`app.${extension}`), '\r\n<<<<<<< HEAD\r\na=1\r\n=======\r\na=2\r\n>>>>>>> other\r\n')
  expect(await terminal.run(['import', `app.${extension}`])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/merge conflict in line 2/),
  })
})

test('a prefix that the keys of the input have already is pointed out', async () => {
  expect((await deploy('twice/', 'twice/a: 1', '--dry-run')).stderr).toContain('"twice/twice/a"')
  expect((await deploy('twice/', '{twice/a: 1, b: 2}', '--dry-run')).stderr).not.toContain('twice/twice')
})

test('a misspelt backup does not pass for an empty export, with or without an address', async () => {
  expect(await terminal.run(['export', 'lost.backup', '--at', url])).toMatchObject({ code: 2 })
  expect(await terminal.run(['export', 'lost.backup'])).toMatchObject({
    code: 2,
    stderr: expect.stringMatching(/prefix/),
  })
  expect(await terminal.run(['export', 'lost/', '--at', url])).toMatchObject({ code: 0 })
})

test('a plain import deletes nothing, and tells of other keys and of a prefix that is no folder', async () => {
  await deploy('plain/', '{a: 1, b: 2}')
  writeFileSync(terminal.path('app.yaml'), 'a: 3')
  writeFileSync(terminal.path('sync.json'), '{"sync":true}')
  const run = (prefix: string) => terminal.run(['import', 'app.yaml', '--prefix', prefix, '--config', 'sync.json'])
  expect((await run('plain/')).stderr).toMatch(/1 key .*--sync/)
  expect(await keysUnder('plain/')).toEqual({ a: '3', b: '2' })
  expect((await run('config')).stderr).toContain('"configa"')
  expect((await run('APP_')).stderr).toMatch(
    /^parliament: warning: "sync" in sync\.json .*\nparliament: to undo it: .*\n$/,
  )
})

test('a sync that would stop at a quota writes nothing, and names a limit under which it passes', async () => {
  await citizen.put('half/old', 'x'.repeat(150_000))
  await citizen.limitPrefix('half/', 400_000)
  const yaml = Array.from({ length: 1_100 }, (_, n) => `k${n}: ${'x'.repeat(170)}`).join('\n')
  expect((await deploy('half/', yaml, '--yes', '--dry-run')).stderr).toContain('would be refused')
  const { code, stderr } = await deploy('half/', yaml, '--yes')
  expect([code, stderr]).toEqual([1, expect.stringMatching(/\d+ more than the limit of 400000/)])
  expect(Object.keys(await keysUnder('half/'))).toEqual(['old'])
  expect(await paste(stderr, 'raise the limit: ')).toMatchObject({ code: 0 })
  expect(await deploy('half/', yaml, '--yes')).toMatchObject({ code: 0, stderr: expect.stringContaining('2 decrees') })
  expect(await citizen.get('half/k1099')).toMatchObject({ version: expect.any(Number) })
})

test('a sync of one decree needs room only for its result', async () => {
  await citizen.put('whole/old', 'x'.repeat(150_000))
  await citizen.limitPrefix('whole/', 400_000)
  const yaml = Array.from({ length: 300 }, (_, n) => `k${n}: ${'x'.repeat(1_000)}`).join('\n')
  expect(await deploy('whole/', yaml, '--yes')).toMatchObject({ code: 0, stderr: '' })
})

test.each([
  ['live 1/', 'live 1/'],
  ['env/staging/', 'env/live/'],
])('an export of %s that would replace all of %s is refused, with the line that works', async (from, prefix) => {
  await citizen.putAll([
    [`${from}db/host`, 'new'],
    [`${from}db/mailer`, `p${'0'.repeat(32)}.7`],
  ])
  const input = (await terminal.run(['export', from])).stdout
  await citizen.putAll([
    [`${prefix}db/host`, 'old'],
    [`${prefix}db/mailer`, `p${'0'.repeat(32)}.9`],
    [`${prefix}stray`, ''],
  ])
  const before = await keysUnder(prefix)
  const { code, stderr } = await terminal.run(['import', '--prefix', prefix, '--sync', '--yes'], { input })
  expect([code, await keysUnder(prefix)]).toEqual([2, before])
  expect(await paste(stderr, 'input to: ', input)).toMatchObject({ code: 0, stderr: expect.stringContaining('cursor') })
  expect(await keysUnder(prefix)).toEqual({ 'db/host': 'new', 'db/mailer': before['db/mailer'] })
})

test('a --strip-prefix that is too short is refused, and one that fits may replace every key', async () => {
  await citizen.put('short/db/host', 'old')
  const input = '{"key":"staging/db/host","value":"new","version":1}'
  const run = (input: string, stripped: string) =>
    terminal.run(['import', '--strip-prefix', stripped, '--prefix', 'short/', '--sync', '--yes'], { input })
  const { code, stderr } = await run(input, 'staging')
  expect([code, await keysUnder('short/')]).toEqual([2, { 'db/host': 'old' }])
  expect(await paste(stderr, 'input to: ', input)).toMatchObject({ code: 0 })
  expect(await keysUnder('short/')).toEqual({ 'db/host': 'new' })
  expect(await run(input.replace('db/', 'mail/'), 'staging/')).toMatchObject({ code: 0 })
  expect(await keysUnder('short/')).toEqual({ 'mail/host': 'new' })
})

test('--strip-prefix refuses a key without it, and a setting with the name of a cursor is no success', async () => {
  expect(await deploy('strip/', '{a/b: 1, c: 2}', '--strip-prefix', 'a/')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('"c"'),
  })
  await citizen.put('strip/mailer', `p${'0'.repeat(32)}.7`)
  expect(await deploy('strip/', 'mailer: smtp')).toMatchObject({ code: 1, stderr: expect.stringContaining('cursor') })
})

test('the lines of a plain import without a prefix and of a deletion undo them, also twice', async () => {
  const odd = "-it's\t$odd/"
  await citizen.putAll([
    [`${odd}a`, 'old'],
    ['zone', 'old'],
  ])
  writeFileSync(terminal.path('all.json'), JSON.stringify({ [`${odd}a`]: 'new', [`${odd}b`]: 'new', zone: 'new' }))
  for (const words of [
    ['import', 'all.json'],
    ['delete', '--prefix', '--json', '--', odd],
  ]) {
    const { stderr } = await terminal.run(words)
    for (const _ of [1, 2]) expect(await paste(stderr, 'to undo it: ')).toMatchObject({ code: 0 })
    expect([await keysUnder(odd), await keysUnder('zone')]).toEqual([{ a: 'old' }, { '': 'old' }])
  }
})

test('undo of one decree of an import says that there are more, and a list may come from a file', async () => {
  const { decree } = await citizen.putAll(['a', 'b', 'c'].map((name) => [`burst/${name}`, '']))
  const { stderr } = await terminal.run(['undo', 'burst/', '--prefix', '--decrees', `${decree}`])
  expect(stderr).toContain(`decrees ${decree - 2} to ${decree} `)
  expect((await paste(stderr, 'belong to it: ')).stdout).toContain('burst/a')
  writeFileSync(terminal.path('decrees.txt'), `\uFEFF${decree - 1}\r\n${decree - 2}, ${decree}\r\n`)
  expect(await terminal.run(['undo', 'burst/', '--prefix', '--decrees-file', 'decrees.txt'])).toMatchObject({ code: 0 })
  expect(await keysUnder('burst/')).toEqual({})
})

test('undo of only the first and the last decree of an import says that there are more between them', async () => {
  const { decree: last } = await citizen.putAll(['a', 'b', 'c'].map((name) => [`gap/${name}`, '']))
  const notesFor = async (decrees: string) =>
    (await terminal.run(['undo', 'gap/', '--prefix', '--decrees', decrees, '--dry-run'])).stderr
  expect(await notesFor(`${last - 2},${last}`)).toContain(`decrees ${last - 2} to ${last} `)
  expect(await notesFor(`${last - 2}-${last}`)).not.toContain('succession')
})

test('a team whose line covers more than its prefixes is told to undo each of them', async () => {
  const own = new Terminal()
  try {
    writeFileSync(own.path('secret'), 'open-sesame-for-everybody')
    await own.start(['up', '--priests', '1', '--port', '0', '--secret-file', 'secret']).line('ready')
    const add = ['account', 'add', 'team', '--write', 'shop/,search/,orders/', '--secret-file', 'secret']
    const env = { PARLIAMENT_URL: (await own.run(add)).stdout.trim() }
    for (const [other, topic] of [
      ['orders/', '--all'],
      ['search/', 's --prefix'],
    ] as const) {
      writeFileSync(own.path('keys.json'), JSON.stringify({ 'shop/a': '1', [`${other}a`]: '1' }))
      const { stderr } = await own.run(['import', 'keys.json'], { env })
      const line = /to undo it: parliament (.*)/.exec(stderr)?.[1] ?? ''
      const undo = (instead: string) => own.run(line.replace(topic, instead).split(' '), { env })
      expect(await undo(topic)).toMatchObject({ code: 1, stderr: expect.stringContaining('one after the other') })
      for (const prefix of ['shop/', other])
        expect(await undo(`${prefix} --prefix`)).toMatchObject({
          code: 0,
          stdout: expect.stringContaining(`delete\t${prefix}a`),
        })
    }
  } finally {
    await own.clear()
  }
})

test('lines of advice go to the parliament that was reached, and not to that of the current folder', async () => {
  const far = new Terminal()
  try {
    const at = (await far.raiseOnePriest()).url
    const farCitizen = far.cluster.citizen(undefined, { at })
    const farUrl = (await far.run(['url'])).stdout.trim()
    writeFileSync(terminal.path('far away.json'), JSON.stringify({ at }))
    writeFileSync(terminal.path('far.env'), 'a=1')
    for (const [flags, env] of [
      [['--config', 'far away.json'], {}],
      [['--url', farUrl], {}],
      [[], { PARLIAMENT_URL: farUrl }],
      [[], { PARLIAMENT_DIR: far.path('island') }],
    ] as const) {
      const { stderr } = await terminal.run(['import', 'far.env', '--prefix', 'far/', ...flags], { env })
      expect(await paste(stderr, 'to undo it: ')).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('delete\tfar/a'),
      })
    }
    const name = 'job; touch $HOME'
    await farCitizen.acquire(name, { value: 'the holder' })
    const locked = await terminal.run(['lock', name, '--wait', '0', '--at', at, '--', 'true'])
    const unlocked = await terminal.run(['unlock', name, '--token', '1', '--at', at])
    for (const { stderr } of [locked, unlocked]) expect((await paste(stderr, ': see ')).stdout).toContain('the holder')
  } finally {
    await far.clear()
  }
})

test('the line that a sync prints undoes it, and the line that undo prints undoes that', async () => {
  const prefix = "it's/"
  await deploy(prefix, '{a: 1, b: 2}')
  const runLineIn = ({ stdout }: { stdout: string }, more = '') =>
    terminal.run([], { shell: `exec "$0" "$1" ${/parliament (undo .*)/.exec(stdout)?.[1]} ${more}` })
  const bad = await deploy(prefix, '{a: 5, c: 6}', '--at', url)
  expect(bad.stdout).toContain(`--at ${url}`)
  expect((await runLineIn(bad, '--dry-run')).stdout).toContain('change\tit\'s/a\t"5"\t"1"\n')
  const undone = await runLineIn(bad)
  expect([undone.code, await keysUnder(prefix)]).toEqual([0, { a: '1', b: '2' }])
  expect(await runLineIn(bad)).toMatchObject({ code: 0, stdout: expect.stringContaining('3 unchanged') })
  expect([(await runLineIn(undone)).code, await keysUnder(prefix)]).toEqual([0, { a: '5', c: '6' }])
})

test('deploys are undone one after another, and an undo that leaves a later change is no success', async () => {
  const decreeOf = async (yaml: string) => `${JSON.parse((await deploy('two/', yaml, '--json')).stdout).decree}`
  const undo = async (decree: string) => (await terminal.run(['undo', 'two/', '--prefix', '--decrees', decree])).code
  await decreeOf('{host: good, port: 1}')
  const [bad, worse] = [await decreeOf('{host: bad, port: 2}'), await decreeOf('{host: worse, port: 2}')]
  expect([await undo(bad), await undo(bad)]).toEqual([3, 1])
  expect([await undo(worse), await undo(bad)]).toEqual([0, 0])
  expect(await keysUnder('two/')).toEqual({ host: 'good', port: '1' })
})

test('an undo that can do nothing is no success', async () => {
  const { decree } = await citizen.put('once', '1')
  await citizen.put('once', '2')
  for (const [code, message, ...words] of [
    [1, /once .*later/, 'once', '--decrees', `${decree}`],
    [1, /no change.*--prefix/, 'onc', '--decrees', `${decree}`],
    [1, /not passed/, 'once', '--decrees', `${decree}-${decree + 1_000}`],
    [2, /--decrees/, 'once'],
    [2, /17-19/, 'once', '--decrees', '9-8'],
    [2, /17-19/, 'once', '--decrees', '9-8,3'],
    [2, /whole number/, 'once', '--decrees', '3,,4'],
    [2, /--all/, '--prefix', '--decrees', `${decree}`],
    [2, /--all/, 'once', '--all', '--decrees', `${decree}`],
    [2, /ENOENT/, 'once', '--decrees-file', 'lost.txt'],
    [2, /not a list/, 'once', '--decrees-file', 'island/island.json'],
    [2, /empty/, '', '--prefix', '--decrees', `${decree}`],
  ] as const)
    expect(await terminal.run(['undo', ...words])).toMatchObject({ code, stderr: expect.stringMatching(message) })
  expect((await citizen.get('once')).value).toBe('2')
})

test('watch --if-changed runs its command only for another value', async () => {
  await citizen.put('beat', 'a')
  const watch = terminal.start(['watch', 'beat', '--if-changed', '--', 'cat'])
  await watch.line('"state"')
  await citizen.put('beat', 'a')
  await citizen.put('beat', 'b')
  expect(await watch.line('"change"')).toContain('"b"')
})

test('the leased keys of a dump are skipped and counted, and a sync does not delete them, unless with --expiring', async () => {
  const entry = (key: string, lease = 0) => ({ key: btoa(key), value: btoa('dumped'), mod_revision: 5, lease })
  const dump = (...kvs: object[]) => writeFileSync(terminal.path('dump.json'), JSON.stringify({ header: {}, kvs }))
  const words = ['import', 'dump.json', '--strip-prefix', 'old/', '--prefix', 'dump/']
  await citizen.put('dump/here', 'own')
  dump(entry('old/here', 7))
  expect(await terminal.json(words)).toMatchObject([{ result: { written: 0, expiring: 1 } }])
  expect(await terminal.run([...words, '--sync', '--yes'])).toMatchObject({ code: 2 })
  dump(entry('old/flag'), entry('old/here', 7), entry('old/gone', 7))
  expect(await terminal.json(words)).toMatchObject([{ result: { written: 1, expiring: 2 } }])
  await citizen.put('dump/stale', '')
  const leftOut = ['dump/here', 'dump/gone'].map((key) => ({ key, why: 'expiringInInput' }))
  expect(await terminal.json([...words, '--sync'])).toMatchObject([{ result: { ok: true, deleted: 1, leftOut } }])
  expect(await keysUnder('dump/')).toEqual({ flag: 'dumped', here: 'own' })
  await terminal.json([...words, '--sync', '--expiring'])
  expect(await keysUnder('dump/')).toEqual({ flag: 'dumped', here: 'dumped', gone: 'dumped' })
})

test('list --json marks the keys that expire, so that import skips them', async () => {
  const lease = await citizen.lease()
  await citizen.put('listed/flag', 'on')
  await citizen.put('listed/node', 'up', { lease })
  await citizen.put('listed/session', 'ada', { ttlMs: 600_000 })
  const { stdout: input } = await terminal.run(['list', 'listed/', '--json'])
  expect(input.match(/"lifetime":"\w+"/g)).toEqual(['"lifetime":"lease"', '"lifetime":"ttl"'])
  await terminal.run(['import', '--strip-prefix', 'listed/', '--prefix', 'copied/'], { input })
  expect(await keysUnder('copied/')).toEqual({ flag: 'on' })
})
