import { execFileSync } from 'node:child_process'
import { generateKeyPairSync, randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

export const DAY_MS = 86_400_000

export interface Wanted {
  /** As OpenSSL writes them. */
  readonly names?: string
  /** Days from now. */
  readonly from?: number
  readonly to?: number
  readonly usage?: 'serverAuth' | 'clientAuth'
  readonly key?: string
}

export interface Issued {
  readonly cert: string
  readonly key: string
}

const newKey = (): string =>
  String(generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }))

/** Makes certificates with `openssl` while a test runs, so that the repository has no key and none that expires. */
export class Authority implements Issued {
  readonly key: string
  readonly cert: string
  private readonly name: string

  /** @param parent signs it; without one it is a root */
  constructor(parent?: Authority, wanted: Wanted & { readonly name?: string; readonly extensions?: string } = {}) {
    this.key = wanted.key ?? newKey()
    this.name = wanted.name ?? `authority-${randomBytes(4).toString('hex')}`
    this.cert = signed(
      this.name,
      this.key,
      wanted.extensions ?? 'basicConstraints=CA:TRUE',
      { to: 1_000, ...wanted },
      parent,
    )
  }

  issue(wanted: Wanted = {}): Issued {
    const { names = 'IP:127.0.0.1,DNS:localhost', usage = 'serverAuth', key = newKey() } = wanted
    return { key, cert: signed('server', key, `subjectAltName=${names}\nextendedKeyUsage=${usage}`, wanted, this) }
  }
}

/** Only `openssl ca` takes dates in every version. */
function signed(name: string, key: string, extensions: string, { from = -1, to = 100 }: Wanted, by?: Issued): string {
  const cwd = mkdtempSync(join(tmpdir(), 'paxon-authority-'))
  const date = (days: number) => new Date(Date.now() + days * DAY_MS).toISOString().replace(/^..|[-:T]|\.\d+/g, '')
  const openssl = (words: string) => execFileSync('openssl', words.split(' '), { cwd, stdio: 'pipe', encoding: 'utf8' })
  const config = `[ca]\ndefault_ca=own\n[own]\ndatabase=index\nserial=serial\nnew_certs_dir=.\ndefault_md=sha256
policy=any\n[any]\ncommonName=supplied\n[req]\ndistinguished_name=any\n[added]\n${extensions}\n`
  const files = {
    config,
    key,
    index: '',
    serial: `01${randomBytes(8).toString('hex')}`,
    by: by ? by.cert + by.key : key,
  }
  try {
    for (const [file, text] of Object.entries(files)) writeFileSync(join(cwd, file), text)
    openssl(`req -new -config config -key key -subj /CN=${name} -out request`)
    const what = `-in request -extensions added -startdate ${date(from)} -enddate ${date(to)}`
    return openssl(`ca -batch -notext -config config ${what} -keyfile by ${by ? '-cert by' : '-selfsign'}`)
  } finally {
    rmSync(cwd, { recursive: true })
  }
}
