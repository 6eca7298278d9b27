import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { rootCertificates } from 'node:tls'
import type { PriestAnswer } from '@paxon/messenger'
import { type CharterUse, encodeClients, type LoadedCharter } from '@paxon/wire'
import { legislator } from '../../../testing/wire/status.ts'
import { newAuthority } from '../src/charter/x509.ts'
import { findPriests } from '../src/charter-check/find-priests.ts'
import { readLocalCharter } from '../src/charter-check/local-charter.ts'
import { reportOn } from '../src/charter-check/report.ts'
import { reportText } from '../src/charter-check/report-text.ts'

// `parliament charter` with real files, and priests that have loaded them unless a scene says otherwise.

const [OLD, NEW, THIRD] = ['the secret of last year', 'the secret of this year', 'the secret after a theft']
const [oldCa, newCa] = [newAuthority(Date.now()), newAuthority(Date.now())]
const FOREIGN = `${rootCertificates[0]}\n`
const idOf = (pem: string) => new X509Certificate(pem).fingerprint256
const SEATS = ['alpha', 'beta', 'gamma']
const urlOf = (name: string) => `wss://${name}:4701`
const BOTH_SECRETS = { 'accepted-old': OLD, 'accepted-new': NEW }
const NEW_CA = { 'ca.crt.new': newCa.cert, 'ca.key.new': newCa.key }
const BOTH_CAS = { 'ca.crt': oldCa.cert + newCa.cert }

let dir: string
function write(files: Record<string, string | Buffer>): void {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(dir, name), text)
}
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), "the team's charter "))
  const config = JSON.stringify({ priests: SEATS, at: SEATS.map(urlOf) })
  write({ secret: OLD, 'ca.crt': oldCa.cert, 'ca.key': oldCa.key, 'rights.json': '{}', 'config.json': config })
})
afterEach(() => rmSync(dir, { recursive: true }))

/** `secrets` begins with its own. */
type Machine = Partial<LoadedCharter> & {
  secrets?: string[]
  status?: object
  fails?: Partial<PriestAnswer>
  tellsNoCharter?: true
}

async function check(
  machines: Record<string, Machine> = {},
  { seats = SEATS, removed = [] as string[], wanted = null as string[] | null } = {},
) {
  const local = await readLocalCharter(dir)
  const names = [...new Set([...seats, ...removed, ...Object.keys(machines)])]
  const former = removed.map((name) => ({ name, until: 1 }))
  const roll = {
    seats: seats.map((name) => ({ name })),
    wanted: wanted ?? seats,
    changedAt: 1,
    isSettled: true,
    former,
  }
  const dialled = new Set<string>()
  const found = await findPriests(local, SEATS.map(urlOf), async (url, secret) => {
    const name = new URL(url).hostname
    dialled.add(name)
    const {
      secrets = [local.secret, ...local.otherSecrets],
      status,
      fails,
      tellsNoCharter,
      ...own
    } = machines[name] ?? {}
    const nothing = { welcome: null, reply: null, isAbsent: false, secretError: null }
    if (fails || !secrets.includes(secret)) return { ...nothing, ...(fails ?? { secretError: 'wrong' }) }
    const charter = {
      isOwnSecret: secrets[0] === secret,
      otherSecrets: secrets.length - 1,
      authorities: local.trusted.map(({ id }) => id),
      issuer: local.issuer,
      ignored: [],
      peers: names.map((each) => ({ name: each, url: urlOf(each), isConnected: true })),
      uses: [],
      hasMoreUses: false,
      ...own,
    }
    const body = encodeClients(
      { clients: [], recentMs: 0, leftOut: 0, charter: tellsNoCharter ? undefined : charter },
      1e6,
    )
    const told = {
      ...legislator(name),
      parliament: 'one',
      president: 'gamma',
      roll,
      rightsDigest: local.rightsDigest,
      ...status,
    }
    const priests = Object.fromEntries(seats.map((each) => [each, urlOf('balancer')]))
    const welcome = { name: told.name, parliament: told.parliament, priests }
    return { ...nothing, welcome, reply: { type: 'status', status: told, body } } as unknown as PriestAnswer
  })
  const report = reportOn(local, found)
  const text = reportText(report, local)
  expect(text + JSON.stringify(report)).not.toMatch(/the secret (of|after)|PRIVATE/)
  return { ...report, text, dialled: [...dialled].sort(), steps: report.next.map(({ does }) => does) }
}

const everywhere = (machine: Machine) => Object.fromEntries(SEATS.map((name) => [name, machine]))

async function followSteps(machines: Record<string, Machine> = {}) {
  const taken: string[] = []
  for (let report = await check(machines); report.next.length > 0 && taken.length < 9; report = await check(machines)) {
    taken.push(report.steps.join(' and '))
    execFileSync('sh', ['-ec', report.next.flatMap(({ lines }) => lines).join('\n')])
  }
  const { secret, trusted } = await readLocalCharter(dir)
  return { taken, secret, trusted: trusted.map(({ id }) => id), files: readdirSync(dir).length }
}

describe('the steps', () => {
  const OF_CA = ['trust new', 'use new key', 'end old authority']
  const BOTH = ['trust new', 'use new secret', 'end old secret and use new key', 'end old authority']
  test.each([
    ['no change', {}, [], OLD, [oldCa.cert]],
    ['the secret', BOTH_SECRETS, ['use new secret', 'end old secret'], NEW, [oldCa.cert]],
    [
      'secrets from Windows',
      { 'accepted-old': `\ufeff${OLD}\r\n`, 'accepted-new': `${NEW} \r\n` },
      ['use new secret', 'end old secret'],
      NEW,
      [oldCa.cert],
    ],
    ['a theft during a change', { ...BOTH_SECRETS, secret: THIRD }, ['end old secret'], THIRD, [oldCa.cert]],
    ['a file that is left', { 'accepted-new': OLD }, ['tidy'], OLD, [oldCa.cert]],
    ['the CA', NEW_CA, OF_CA, OLD, [newCa.cert]],
    ['both', { ...NEW_CA, ...BOTH_SECRETS }, BOTH, NEW, [newCa.cert]],
    ['the CA beside a foreign one', { ...NEW_CA, 'ca.crt': oldCa.cert + FOREIGN }, OF_CA, OLD, [FOREIGN, newCa.cert]],
    ['a CA without a line end', { ...NEW_CA, 'ca.crt': oldCa.cert.trim() }, OF_CA, OLD, [newCa.cert]],
    [
      'a CA in UTF-16',
      { ...NEW_CA, 'ca.crt': Buffer.from(`\ufeff${oldCa.cert}`, 'utf16le') },
      OF_CA,
      OLD,
      [newCa.cert],
    ],
  ])('of %s lead to a settled charter', async (_, files, taken, secret, trusted) => {
    write(files)
    expect(await followSteps()).toEqual({ taken, secret, trusted: trusted.map(idOf), files: 5 })
  })

  test('keep the old CA while a --tls-cert is from it', async () => {
    write(NEW_CA)
    const machines = { beta: { ignored: ['ca.key'], issuer: idOf(oldCa.cert) } } as const
    expect((await followSteps(machines)).taken).toEqual(['trust new', 'use new key'])
    expect(await check(machines)).toMatchObject({ isReady: true, oldCertificates: ['beta'] })
  })

  test('warn of the new key only if a priest will use it', async () => {
    write({ ...NEW_CA, ...BOTH_CAS })
    expect((await check()).text).toMatch(/next connection.*mv /s)
    expect(await check(everywhere({ ignored: ['ca.key'] }))).toMatchObject({ mustTrust: null, steps: ['use new key'] })
  })

  test('are not printed for a key that is missing or does not fit', async () => {
    write({ ...BOTH_CAS, 'ca.crt.new': newCa.cert })
    expect(await check()).toMatchObject({ authority: 'key missing', next: [] })
    write({ 'ca.crt': FOREIGN })
    await expect(check()).rejects.toThrow(/ca\.key fits no/)
    expect(await check(everywhere({ ignored: ['ca.key'] }))).toMatchObject({ isReady: true })
    write({ 'ca.key.new': oldCa.key })
    await expect(check()).rejects.toThrow(/ca\.key\.new fits no/)
  })
})

describe.each(['beta', 'learner'])('%s is named', (name) => {
  test.each<[Machine, string, RegExp]>([
    [{ secrets: [OLD] }, 'differs', /refuses the main/],
    [{ secrets: [OLD, NEW] }, 'differs', /uses another/],
    [{ secrets: [OLD, NEW], ignored: ['secret'] }, 'differs', /--secret-file/],
    [{ secrets: [NEW] }, 'differs', /refuses accepted-old$/],
    [{ secrets: [NEW, THIRD] }, 'differs', /refuses accepted-old.*1 secret/],
    [{ secrets: [NEW, OLD, THIRD] }, 'differs', /1 secret/],
    [{ secrets: [THIRD] }, 'differs', /no secret/],
    [{ status: { entry: 'billing' } }, 'differs', /no secret/],
    [{ authorities: [idOf(oldCa.cert)] }, 'differs', /does not trust/],
    [{ authorities: [oldCa.cert, newCa.cert, FOREIGN].map(idOf) }, 'differs', /not in ca\.crt/],
    [{ issuer: idOf(newCa.cert) }, 'differs', /ca\.key/],
    [{ status: { rightsDigest: 'other' } }, 'differs', /rights\.json/],
    [{ status: { unusableFiles: true } }, 'differs', /unusable/],
    [{ fails: { handshakeError: 'failed', tlsCause: 'unknown authority' } }, 'differs', /certificate/],
    [{ fails: { failure: { kind: 'refused', message: 'ECONNREFUSED' } } }, 'no answer', /ECONNREFUSED/],
    [{ fails: {} }, 'no answer', /silent/],
    [{ status: { name: 'alpha' } }, 'no answer', /another priest/],
    [{ tellsNoCharter: true }, 'no answer', /does not report/],
  ])('in scene %#', async (machine, state, reason) => {
    write({ ...BOTH_SECRETS, ...BOTH_CAS, secret: NEW })
    const { priests, ...report } = await check({ [name]: machine })
    const named = priests.filter((priest) => priest.state !== 'same')
    expect({ ...report, named }).toMatchObject({ isReady: false, next: [], named: [{ name, state }] })
    expect(String(named[0]?.reasons)).toMatch(reason)
  })
})

test('a learner that is cut off by its old secret counts, and one that has ended does not', async () => {
  const seats = everywhere({ peers: [{ name: 'learner', url: urlOf('learner'), isConnected: false }] })
  expect(await check({ ...seats, learner: { secrets: [THIRD] } })).toMatchObject({ isReady: false, away: [] })
  expect(await check({ ...seats, learner: { fails: {} } })).toMatchObject({ isReady: true, away: ['learner'] })
})

test.each([
  [BOTH_CAS, { authority: 'unused trusted' }],
  [{ 'accepted-new': NEW }, { secret: 'unclear' }],
])('a change with a missing file is not called finished, and no step is guessed: %#', async (files, stage) => {
  write(files)
  expect(await check()).toMatchObject({ ...stage, next: [], text: expect.not.stringContaining('No step is left') })
})

test('priests of no parliament, or of two, are not ready', async () => {
  expect(await check(everywhere({ status: { roll: undefined } }))).toMatchObject({ isReady: false })
  expect(await check({ beta: { status: { parliament: 'two' } } })).toMatchObject({ isReady: false })
})

test('a copy without ca.key still sees that the priests have different ones', async () => {
  rmSync(join(dir, 'ca.key'))
  const machines = everywhere({ issuer: idOf(oldCa.cert) })
  expect(await check(machines)).toMatchObject({ isReady: true })
  expect(await check({ ...machines, beta: { issuer: idOf(newCa.cert) } })).toMatchObject({ isReady: false })
})

describe('after a change of the roll', () => {
  const roll = { seats: ['alpha', 'gamma', 'delta'], removed: ['beta'] }

  test('the removed priest is not dialled and gets no copy, and config.json has the addresses for priests', async () => {
    write(BOTH_SECRETS)
    const report = await check({ beta: { secrets: [THIRD] } }, roll)
    const config = { priests: roll.seats, at: roll.seats.map(urlOf) }
    expect(report).toMatchObject({ isReady: true, removed: ['beta'], dialled: ['alpha', 'delta', 'gamma'], config })
    expect(report.text).toContain(JSON.stringify(config, null, 2))
    expect(report.text.match(/beta/g)).toHaveLength(1)
  })

  test('a config.json that differs is a step that is left', async () => {
    expect((await check({}, roll)).text).toMatch(/Correct config\.json[^\n]*$/)
  })

  test('no copy is advised by name while nobody tells the roll, or a priest is about to be removed', async () => {
    write(BOTH_SECRETS)
    const leaving = { wanted: ['alpha', 'gamma'] }
    expect((await check(everywhere({ secrets: [THIRD] }), roll)).text).not.toMatch(/copy.*beta/i)
    expect((await check({ beta: { secrets: [OLD] } }, leaving)).text).not.toMatch(/copy.*beta/i)
    expect(await check({}, leaving)).toMatchObject({ isReady: false, next: [], leaving: ['beta'] })
  })

  test('a priest without a president is not believed about who has a seat', async () => {
    const stale = { seats: SEATS.map((name) => ({ name })), wanted: SEATS, changedAt: 0, isSettled: true, former: [] }
    const machines = { alpha: { status: { roll: stale, president: null } }, beta: { status: { applied: 9 } } }
    expect((await check(machines, { seats: ['alpha', 'beta'], removed: ['gamma'] })).dialled).toEqual(['alpha', 'beta'])
  })

  test('what a removed priest says does not count, if it had to be asked first', async () => {
    const alpha = { authorities: [], peers: [{ name: 'zeta', url: urlOf('zeta'), isConnected: true }] }
    const report = await check({ alpha }, { seats: ['beta', 'gamma'], removed: ['alpha'] })
    expect(report).toMatchObject({ isReady: true, dialled: SEATS, priests: [{ name: 'beta' }, { name: 'gamma' }] })
  })

  test("a priest that has taken over a removed one's address, and is shut out, is asked there", async () => {
    const peers = [
      ...['alpha', 'beta'].map((name) => ({ name, url: urlOf(name), isConnected: true })),
      ...['delta', 'epsilon'].map((name) => ({ name, url: urlOf('machine'), isConnected: false })),
    ]
    const machines = { ...everywhere({ peers }), machine: { secrets: [THIRD] } }
    const report = await check(machines, { seats: ['alpha', 'beta', 'epsilon'], removed: ['gamma', 'delta'] })
    expect(report.dialled).toEqual(['alpha', 'beta', 'machine'])
  })

  test('the file gets the address at which peers are connected, although an older one still answers', async () => {
    const peersWith = (url: string, isConnected: boolean) => [
      ...['alpha', 'gamma', 'delta'].map((name) => ({ name, url: urlOf(name), isConnected: true })),
      { name: 'beta', url, isConnected },
    ]
    const moved = { peers: peersWith(urlOf('moved'), true) }
    const machines = { alpha: moved, beta: moved, delta: moved, gamma: { peers: peersWith(urlOf('beta'), false) } }
    const { config } = await check(machines, { seats: [...SEATS, 'delta'] })
    expect(JSON.stringify(config)).toContain(urlOf('moved'))
  })

  test('all priests of the largest roll are found', async () => {
    const seats = [...SEATS, ...Array.from({ length: 61 }, (_, index) => `priest-${index}`)]
    expect((await check({}, { seats })).dialled).toEqual(seats.toSorted())
  })

  test('an address that no priest tells is named, and a roll that still changes gives no file', async () => {
    expect((await check(everywhere({ tellsNoCharter: true }), roll)).text).toMatch(/address of delta/)
    expect(await check({}, { ...roll, wanted: ['alpha', 'gamma'] })).toMatchObject({ config: null })
  })
})

describe('a client with the old secret', () => {
  const use = (more: Partial<CharterUse>): Machine => ({
    uses: [
      {
        via: 'socket',
        name: 'job',
        host: 'web',
        pid: 1,
        address: '10.0.0.1:1',
        entry: 'shop',
        isConnected: false,
        agoMs: 9_000,
        secret: 'other',
        ...more,
      },
    ],
  })
  beforeEach(() => write({ ...BOTH_SECRETS, secret: NEW }))

  test('holds the step back while it is connected, also beside a twin with the new one', async () => {
    const report = await check({
      alpha: use({ isConnected: true, secret: 'this', pid: 2 }),
      beta: use({ isConnected: true }),
    })
    expect(report).toMatchObject({ isReady: false, next: [], oldSecretUsers: [{ hasMoved: false }] })
    expect(report.text).toMatch(/job .*account shop\).* 9 s ago\n.*parliament account url shop/)
  })

  test.each([
    [1_000, true],
    [20_000, false],
  ])(
    'is named with its age and a caution after it has left, also if its name used the new one %d ms ago',
    async (agoMs, hasMoved) => {
      const report = await check({ alpha: use({ secret: 'this', agoMs }), beta: use({}) })
      expect(report).toMatchObject({ steps: ['end old secret'], oldSecretUsers: [{ hasMoved }] })
      expect(report.text).toMatch(/job .*9 s ago.*account url shop.*Once you have checked.*\nrm /s)
    },
  )

  test('is told apart from a command of the operator', async () => {
    expect((await check({ beta: use({ name: 'parliament health' }) })).text).toMatch(/commands.*\n +parliament health/)
  })

  test('is unchecked before a new CA is used, unless a change of the secret has shown that its URL is new', async () => {
    write({ ...NEW_CA, ...BOTH_CAS })
    const machines = {
      alpha: use({ isConnected: true, secret: 'this' }),
      beta: use({ isConnected: true, secret: 'entry', name: 'cron' }),
    }
    expect((await check(machines)).uncheckedClients).toEqual([expect.stringMatching(/^cron /)])
    for (const name of Object.keys(BOTH_SECRETS)) rmSync(join(dir, name))
    const text = expect.stringMatching(/unchecked.*\n +job .*\n +cron /)
    expect(await check(machines)).toMatchObject({ isReady: true, steps: ['use new key'], text })
  })

  test('gets a line that can be pasted under Compose', async () => {
    const text = reportText(await check({ beta: use({}) }), await readLocalCharter(dir), true)
    expect(text).toMatch(/: docker compose run --rm tool account url shop.*: docker compose run --rm tool charter/s)
  })

  test('is not a priest that has asked the others at its start', async () => {
    expect(await check({ beta: use({ name: 'parliament serve' }) })).toMatchObject({ oldSecretUsers: [] })
  })

  test('is named before a copy that would cut it off', async () => {
    rmSync(join(dir, 'accepted-old'))
    expect((await check({ beta: { secrets: [NEW, OLD], ...use({ isConnected: true }) } })).text).toMatch(
      /job.*cuts off/s,
    )
  })

  test('is not mistaken for one that has the new secret early', async () => {
    write({ secret: OLD })
    expect(await check({ beta: use({ isConnected: true }) })).toMatchObject({
      steps: ['use new secret'],
      oldSecretUsers: [],
    })
  })
})
