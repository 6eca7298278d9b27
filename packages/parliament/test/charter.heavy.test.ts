import { execFileSync } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import {
  appendFileSync,
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { basename, join } from 'node:path'
import { type Clock, type TlsCertificates, TlsNetwork, tryCertificates, WebSocketNetwork } from '@paxon/messenger'
import { temporaryFolder } from '../../../testing/folder.ts'
import { charterFiles, readCharter, restoredFor } from '../src/charter/charter.ts'
import { foundersFrom } from '../src/charter/hosts.ts'
import { writeCharter } from '../src/charter/write-charter.ts'
import { command } from '../src/define-command.ts'
import { ownCertificate } from '../src/reloading/own-certificate.ts'
import { readSecrets } from '../src/reloading/secrets.ts'
import { runCommand } from '../src/run-command.ts'
import { citizenSettings } from '../src/settings/priests.ts'

const DAY_MS = 86_400_000
const HOSTS = ['a.example.org', 'b.example.org', 'c.example.org']

let charter = ''
let files = charterFiles('')
beforeEach(async () => {
  charter = join(temporaryFolder(), 'charter')
  files = charterFiles(charter)
  await writeCharter({ charter, hosts: HOSTS })
})

const refusal = (text: string) => expect.objectContaining({ code: 'USAGE', message: expect.stringContaining(text) })
const contents = () => readdirSync(charter).map((name) => [name, readFileSync(join(charter, name), 'utf8')])
const secretsOfPriest = () =>
  readSecrets({ 'secret-file': files.secret, 'accept-secrets': null, rights: files.rights, charter })

/** All that a priest reads. */
async function readAsPriest() {
  const read = readCharter(charter)
  const { tls } = await ownCertificate({ charter, hosts: HOSTS })
  return { ...read, ...(await secretsOfPriest())?.value.secrets, issuer: new X509Certificate(`${tls.cert}`).issuer }
}

async function otherCharter() {
  const other = join(temporaryFolder(), 'other')
  await writeCharter({ charter: other, hosts: HOSTS })
  return charterFiles(other)
}

describe('hosts', () => {
  test('get the free Greek letters and the default port', () => {
    const founders = foundersFrom([
      'A.Example.org',
      'fd00:0::4',
      'alpha=10.0.0.4:4711',
      '"[fd00::4]:4702"\r',
      'my_host',
    ])
    expect(founders.map(({ name, url }) => `${name} ${url}`)).toEqual([
      'beta wss://a.example.org:4701',
      'gamma wss://[fd00::4]:4701',
      'alpha wss://10.0.0.4:4711',
      'delta wss://[fd00::4]:4702',
      'epsilon wss://my_host:4701',
    ])
  })

  test.each([
    ...['wss://a:4701', 'a b', 'a..b', '10.1', '10.0.0.256', '*.a', 'a:0', 'a:65536', 'a:', '[a]', 'a=', '=a', 'A=a'],
    ...['0.0.0.0', '[::]:4701', 'fe80::1%eth0', 'me@a', 'a'.repeat(64)],
  ])('%s is refused', (host) => expect(() => foundersFrom([host])).toThrow(refusal('is not a host')))

  test.each([
    [['a', 'A:4701'], 'a:4701 occurs twice'],
    [['fd00::4', '[fd00:0::4]'], '[fd00::4]:4701 occurs twice'],
    [['ada=a', 'ada=b'], 'ada occurs twice'],
    [['localhost', 'b'], 'localhost'],
    [['a.test.:4701'], 'the dot at its end'],
    [[], '0 hosts'],
    [Array.from({ length: 32 }, (_, at) => `h${at}`), '32 hosts'],
  ])('%j are refused, and nothing is written', async (hosts, why) => {
    const folder = join(charter, 'new')
    await expect(writeCharter({ charter: folder, hosts })).rejects.toEqual(refusal(why))
    expect(existsSync(folder)).toBe(false)
  })
})

describe('a charter', () => {
  test('is for its owner alone, and has no folders', () => {
    const modes = [charter, ...Object.values(files)].map((path) => statSync(path).mode.toString(8))
    expect(modes).toEqual(['40700', ...Array(5).fill('100600')])
    expect(readdirSync(charter)).toHaveLength(6)
  })

  test('is never overwritten, nor is what is left of it added to', async () => {
    for (const file of Object.values(files)) {
      const before = contents()
      await expect(writeCharter({ charter, hosts: ['other'] })).rejects.toEqual(refusal(`${file} exists already`))
      expect(contents()).toEqual(before)
      rmSync(file)
    }
  })

  test('keeps a secret that it is given, unless that is weak', async () => {
    const kept = { charter: join(charter, 'kept'), hosts: HOSTS }
    await expect(writeCharter({ ...kept, secret: 'short' })).rejects.toEqual(refusal('secret'))
    await writeCharter({ ...kept, secret: 'a secret\nof two lines' })
    expect(readCharter(kept.charter).secret).toBe('a secret\nof two lines')
  })

  test.each(['secret', 'ca', 'caKey', 'rights', 'config'] as const)('without its %s is refused by name', async (of) => {
    writeFileSync(files[of], '')
    await expect(readAsPriest()).rejects.toEqual(refusal(files[of]))
    rmSync(files[of])
    if (of === 'rights') expect((await readAsPriest()).rights).toEqual({})
    else await expect(readAsPriest()).rejects.toEqual(refusal(files[of]))
  })

  test.each(['utf8', 'utf16le'] as const)('with CRLF and a BOM in %s is read like a clean one', async (encoding) => {
    const clean = await readAsPriest()
    for (const file of Object.values(files))
      writeFileSync(file, `\u{FEFF}${readFileSync(file, 'utf8').replaceAll('\n', ' \r\n')}`, encoding)
    expect(await readAsPriest()).toEqual(clean)
  })

  test('may be laid out as Kubernetes mounts a Secret, with accepted secrets as files', async () => {
    writeFileSync(join(charter, 'accepted-old'), 'the secret of last year')
    writeFileSync(join(charter, 'secret.bak'), 'what an editor has left')
    const clean = await readAsPriest()
    expect(clean.acceptSecrets).toEqual(['the secret of last year'])
    const names = readdirSync(charter)
    mkdirSync(join(charter, '..2026'))
    symlinkSync('..2026', join(charter, '..data'))
    for (const name of names) {
      renameSync(join(charter, name), join(charter, '..2026', name))
      symlinkSync(join('..data', name), join(charter, name))
    }
    expect(await readAsPriest()).toEqual(clean)
  })

  test.each([
    'null',
    '{"priests":["alpha"],"at":[]}',
    '{"priests":["alpha"],"at":["ws://a:4701"]}',
    '{"priests":["alpha","beta"],"at":["wss://a:4701","wss://a:4701"]}',
    '{"priests":["alpha"],"at":["wss://a:4701"],"round-trip":"1s"}',
  ])('with the config %s is refused', (text) => {
    writeFileSync(files.config, text)
    expect(() => readCharter(charter)).toThrow(refusal(files.config))
  })

  test('is restored for its founders, and for no other names', () => {
    expect(restoredFor({ charter, priests: null }).priests).toEqual(['alpha', 'beta', 'gamma'])
    expect(() => restoredFor({ charter, priests: ['delta'] })).toThrow(refusal('--priests'))
  })
})

describe('--charter', () => {
  async function valuesWith(flags: Readonly<Record<string, string>>, variable = '') {
    const run = jest.fn(async (_call: { readonly values: object }) => 0)
    const env = jest.replaceProperty(process, 'env', { PARLIAMENT_CHARTER: variable })
    await runCommand(command({ usage: 'x', describe: '', settings: citizenSettings, examples: [], run }), flags)
    env.restore()
    return run.mock.calls[0]?.[0].values
  }

  test('gives what other flags do not, and makes no plain connection', async () => {
    const at = HOSTS.map((host) => `wss://${host}:4701`)
    expect(await valuesWith({}, charter)).toMatchObject({ at, 'secret-file': files.secret, 'tls-ca': files.ca })
    const own = { 'secret-file': 'billing', 'tls-ca': 'other.crt' }
    expect(await valuesWith({ charter, at: 'ws://d:1', ...own })).toMatchObject({ at: ['wss://d:1'], ...own })
  })

  test('as a variable gives way to --dir', async () => {
    expect(await valuesWith({ dir: 'island' }, charter)).toMatchObject({ at: null, 'secret-file': null })
  })
})

describe("a priest's certificate", () => {
  /** `after(ms)` lets time pass and the files be read. It returns the events that were logged. */
  async function followed() {
    let now = Date.now()
    let timer: () => unknown = () => {}
    const clock: Clock = {
      now: () => 0,
      wallNow: () => now,
      after(_ms, call) {
        timer = call
        return () => {}
      },
    }
    const own = await ownCertificate({ charter, hosts: HOSTS, clock })
    const events: unknown[] = []
    const note = ({ event }: Readonly<Record<string, unknown>>) => void events.push(event)
    // It refuses what is not valid by this clock, and warns of an end that is near.
    const network = new TlsNetwork(new WebSocketNetwork(), own.tls, { clock, warn: note })
    let tls: TlsCertificates = own.tls
    own.follow({ debug: note, info: note, warn: note, error: note }, (next) => {
      network.set(next)
      tls = next
    })
    const after = async (ms: number) => {
      now += ms
      await timer()
      // The handshake with itself goes by the real clock.
      return events.splice(0).filter((event) => event !== 'certificate refused')
    }
    return { after, tls: () => tls, daysLeft: () => (Number(network.endsAt) - now) / DAY_MS }
  }

  test('is for its hosts, and valid from a day ago, like the authority, which lasts for 20 years', async () => {
    const { tls } = await ownCertificate({ charter, hosts: ['a.example.org', '10.0.0.4', 'fd00::4'] })
    const [own, authority] = [new X509Certificate(`${tls.cert}`), new X509Certificate(readFileSync(files.ca))]
    const days = ({ validFrom, validTo }: X509Certificate) =>
      [validFrom, validTo].map((time) => Math.round((Date.parse(time) - Date.now()) / DAY_MS))
    expect([days(own), own.ca, days(authority), authority.ca]).toEqual([[-1, 90], false, [-1, 7_305], true])
    const found = [own.checkHost('a.example.org'), ...['10.0.0.4', 'fd00::4', '127.0.0.1'].map((ip) => own.checkIP(ip))]
    expect([found.includes(undefined), own.checkHost('b.example.org')]).toEqual([false, undefined])
    expect(await tryCertificates(tls)).toBeNull()
    expect(readdirSync(charter)).toHaveLength(6)
  })

  test('is also for the names of a load balancer', async () => {
    const withNames = (...tlsNames: string[]) => ownCertificate({ charter, hosts: HOSTS, tlsNames })
    const own = new X509Certificate(`${(await withNames('LB.example.org', '[fd00::9]')).tls.cert}`)
    expect([own.checkHost('lb.example.org'), own.checkIP('fd00::9')]).toEqual(['lb.example.org', 'fd00::9'])
    for (const name of ['lb:443', 'https://lb', '*.example.org', 'ada=lb'])
      await expect(withNames(name)).rejects.toEqual(refusal('write only a name'))
  })

  test("is accepted under a user's own CA, however that names its key", async () => {
    const config = join(charter, 'openssl.cnf')
    writeFileSync(
      config,
      '[req]\ndistinguished_name=dn\n[dn]\n[ca]\nbasicConstraints=CA:true\nsubjectKeyIdentifier=0102\n',
    )
    const words = 'req -new -x509 -sha256 -subj /CN=own -extensions ca -config'.split(' ')
    execFileSync('openssl', [...words, config, '-key', files.caKey, '-out', files.ca])
    expect(await tryCertificates((await ownCertificate({ charter, hosts: HOSTS })).tls)).toBeNull()
  })

  test('is issued again long before an alert would fire, until the authority itself ends', async () => {
    const { after, daysLeft } = await followed()
    expect(await after(29 * DAY_MS)).toEqual([])
    expect(daysLeft()).toBeGreaterThan(60)
    expect(await after(2 * DAY_MS)).toEqual(['files changed'])
    expect(daysLeft()).toBeCloseTo(90)
    // The clock is put back, to before the certificate begins.
    expect(await after(-31 * DAY_MS)).toEqual(['files changed'])
    expect(await after((7_305 - 13) * DAY_MS)).toEqual(['certificate ends', 'files changed'])
    expect(daysLeft()).toBeCloseTo(13)
  })

  test('follows the key to another authority, once ca.crt has that', async () => {
    const { after, tls } = await followed()
    const other = await otherCharter()
    copyFileSync(other.caKey, files.caKey)
    await expect(readAsPriest()).rejects.toEqual(refusal(`${basename(files.caKey)} fits no authority in`))
    expect(await after(0)).toEqual(['files unusable'])
    const trustingOther = () => tryCertificates({ ...tls(), ca: readFileSync(other.ca) })
    await expect(trustingOther()).rejects.toEqual(refusal('not signed'))
    appendFileSync(files.ca, readFileSync(other.ca))
    expect(await after(0)).toEqual(['files changed'])
    expect(await trustingOther()).toBeNull()
  })
})
