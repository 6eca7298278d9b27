import cluster from 'node:cluster'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { addressesFrom, Citizen } from '@paxon/citizen'
import { httpDoor } from '@paxon/http'
import { NodeDisk } from '@paxon/ledger'
import { isLoopback, TlsNetwork, WebSocketNetwork } from '@paxon/messenger'
import {
  checkLeaving,
  liftFrom,
  nodeEnvironment,
  PRIEST_OPTIONS,
  Priest,
  type PriestOptions,
  silentLog,
  stopInForce,
  stoppedFile,
} from '@paxon/priest'
import {
  badRequest,
  checkFields,
  checkMs,
  checkOptionsOf,
  nameValue,
  type OptionNames,
  ParliamentError,
} from '@paxon/wire'
import { type Charter, OLD_SECRET, readCharter } from '../charter/charter.ts'
import { type TlsFiles, tlsFilesFrom } from '../reloading/certificates.ts'
import { followFiles } from '../reloading/follow-files.ts'
import { ownCertificate } from '../reloading/own-certificate.ts'
import { readSecrets } from '../reloading/secrets.ts'
import { godEnvironment } from '../settings/god.ts'
import { refuseWrongCopy, refuseWrongFolder } from './folder-checks.ts'
import { OWN_GOD, watchingOwnAddress } from './own-address.ts'
import { ownGod } from './own-god.ts'
import { placeOf } from './place.ts'
import { addressTaken, lookForOtherParliament, refuseWrongPlace, waitForPredecessor } from './start-checks.ts'

/** The options of a `Priest` that the charter and the host decide. */
const DECIDED = [
  'name',
  'advertise',
  'secret',
  'acceptSecrets',
  'rights',
  'tls',
  'insecure',
  'http',
  'environment',
  'ownGod',
] as const

/** The options of {@link serve}. They include the `Priest` options that a charter does not set, such as `law`. */
export interface ServeOptions extends Omit<PriestOptions, (typeof DECIDED)[number] | 'dir' | 'listen'> {
  /** The folder that `parliament init` has written. Its secret, rights and CA are reread every 2 s. */
  readonly charter: string
  /**
   * The address that others connect to: the host of a founder, or `delta=d.example.org` for a machine that the charter
   * does not name. Default: the founder that has this machine's name or one of its addresses.
   */
  readonly host?: string | undefined
  /** A folder for this priest alone, whose ledger is in `DIR/NAME/ledger`. Default: `./data` */
  readonly dir?: string | undefined
  /**
   * Where to listen. Default: the port of `host` on all interfaces, or only on `host` if that is a loopback address.
   */
  readonly listen?: PriestOptions['listen']
  /** Addresses of current priests, for a new priest that cannot reach any founder. */
  readonly at?: string | readonly string[] | undefined
  /** Also accept connections without TLS, while a running parliament migrates to TLS. */
  readonly allowPlain?: boolean | undefined
  /** The origins of web pages, `https://host`, that may connect as citizens. */
  readonly allowOrigins?: readonly string[] | undefined
  /** More names or IP addresses for the priest's certificate, such as a load balancer's. */
  readonly tlsNames?: readonly string[] | undefined
  /**
   * The lifetime of the certificates that the priest issues to itself; default 90 days. They are renewed after a third
   * of it.
   */
  readonly certificateLifetimeMs?: number | undefined
  /**
   * How long to wait for another process to give up this priest's folder, since `pm2 reload` starts the new process
   * before it stops the old one. Default: 60,000 in a worker of `node:cluster`, as in pm2's cluster mode, or else 0.
   */
  readonly takeOverMs?: number | undefined
  /**
   * Paths to read in place of the charter's files. With `cert` and `key` the priest issues no certificate itself, and
   * `ca` or the charter's `ca.crt` must contain their CA. `acceptSecrets` is a folder.
   */
  readonly files?:
    | { readonly [File in 'cert' | 'key' | 'ca' | 'secret' | 'acceptSecrets' | 'rights']?: string | undefined }
    | undefined
}

const OPTIONS: OptionNames = {
  ...Object.fromEntries(Object.entries(PRIEST_OPTIONS).filter(([name]) => !DECIDED.some((each) => each === name))),
  charter: true,
  host: true,
  dir: true,
  at: true,
  allowPlain: true,
  allowOrigins: true,
  tlsNames: true,
  certificateLifetimeMs: true,
  takeOverMs: true,
  files: true,
}

const FILES: OptionNames<NonNullable<ServeOptions['files']>> = {
  cert: true,
  key: true,
  ca: true,
  secret: true,
  acceptSecrets: true,
  rights: true,
}

/** Pairs of a `files` option and the charter file that it replaces. */
const REPLACED = [
  ['secret', 'secret'],
  ['acceptSecrets', 'accepted-*'],
  ['rights', 'rights.json'],
  ['ca', 'ca.crt'],
  ['cert', 'ca.key'],
] as const

export const DATA = './data'
const TAKE_OVER_MS = 60_000
/** How often a priest without a president checks whether its ledger belongs to the right parliament. */
const LOOK_AROUND_MS = 2_000

/** A priest that {@link serve} has started. */
export interface Serving {
  /** The priest itself, with its `name`, `status()` and `metrics()`. */
  readonly priest: Priest
  /** A client with all rights, connected to this priest in memory. Its calls fail once the priest has shut down. */
  readonly citizen: Citizen
  /** Resolves when the priest has shut down, and rejects if an error stopped it. */
  readonly done: Promise<void>
  /** Waits until the priest has a vote and has caught up, as {@link Priest.ready} does. */
  ready(options?: { readonly deadlineMs?: number | undefined }): Promise<void>
  /** Closes `citizen` and shuts the priest down gracefully, as {@link Priest.leave} does. */
  leave(options?: { readonly all?: boolean | undefined }): Promise<void>
  /** Calls `leave` at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>
}

/**
 * Runs a priest of a charter inside a program, as `parliament serve` does: with TLS, HTTP and the console at one port.
 * Resolves when it listens. It never founds a parliament: `found` does that, once.
 * @throws ParliamentError `USAGE`: the charter, the host or the folder is wrong, or another process has the address
 * @throws ParliamentError as {@link Priest.enter}
 */
export async function serve(options: ServeOptions): Promise<Serving> {
  const { priest, enter, done, failure } = await prepareServing(options)
  await enter()
  const citizen = new Citizen({ at: priest, name: 'parliament serve' })
  const close = () => citizen.close()
  done.then(close, close)
  const leave: Serving['leave'] = async (how) => {
    checkLeaving(how)
    close()
    await priest.leave(how)
  }
  return {
    priest,
    citizen,
    done,
    ready: (how) => priest.ready(how).catch((error) => Promise.reject(failure() ?? error)),
    leave,
    [Symbol.asyncDispose]: () => leave(),
  }
}

/** Reads and checks everything, and makes the priest. Nothing is written, and nothing runs, until `enter` is called. */
export async function prepareServing(options: ServeOptions) {
  checkOptionsOf('serve', options, OPTIONS)
  const { charter: folder, host, dir = DATA, allowOrigins = [], files = {}, log = silentLog, roundTripMs } = options
  checkFields('the files of serve', files, FILES)
  for (const [name, text] of Object.entries({ charter: folder, host: host ?? '', dir }))
    if (typeof text !== 'string') throw badRequest(`${name} is ${nameValue(text)}: give a string.`)
  const { takeOverMs = cluster.isWorker ? TAKE_OVER_MS : 0 } = options
  if (takeOverMs !== 0) checkMs('takeOverMs', takeOverMs, 2 ** 31 - 1)
  const allowPlain = options.allowPlain === true
  const charter = readCharter(folder)
  const me = placeOf(charter.founders, host)
  refuseWrongFolder(dir, me.name, allowPlain)
  // Advertise a ws:// address; a priest that requires TLS turns it into wss:// itself. During a migration to TLS it
  // must stay ws://, since peers may not have TLS or the CA yet.
  const advertise = me.url.replace('wss:', 'ws:')
  const { advertiseCitizens = advertise } = options
  const secrets = await readSecrets({
    'secret-file': files.secret ?? charter.files.secret,
    'accept-secrets': files.acceptSecrets ?? null,
    rights: files.rights ?? charter.files.rights,
    law: options.law === undefined ? null : 'its own',
    charter: folder,
  })
  const tlsFiles = await certificatesOf(charter, [advertise, ...addressesFrom([advertiseCitizens])], options)

  // The addresses at which to look for other priests and their built-in gods. Leave out the founders during a migration
  // to TLS: those still without TLS have no built-in god, and the ledger has their addresses anyway.
  const founders = allowPlain ? [] : charter.founders.map(({ url }) => url)
  const at = [options.at ?? []].flat()
  const urls = [...new Set([...founders, ...(at.length === 0 ? [] : addressesFrom(at))])].filter(
    (url) => url !== me.url,
  )
  const environment = godEnvironment()
  const network = new TlsNetwork(environment.network, tlsFiles.tls, environment)
  const access = () => ({ ...environment, network, secret: secrets?.value.secrets.secret })
  const follow: TlsFiles['follow'] = (to, use) =>
    tlsFiles.follow(to, (certificates) => {
      use(certificates)
      network.set(certificates)
    })
  const names = charter.founders.map(({ name }) => name)
  const own = join(dir, me.name)
  const { stoppedNote: note = stoppedFile(own) } = options
  const lift = liftFrom(options.lift)
  const place = { me, urls, isFounder: names.includes(me.name), folder: own, note, lift, access, roundTripMs }
  await waitForPredecessor(place, takeOverMs)
  // If a stop is in force, `enter` reports it, and no other refusal may hide or replace it.
  const successors =
    stopInForce(note.read(), options, new NodeDisk(), own) === null ? await refuseWrongPlace(place) : []

  const { god, door, origins } = ownGod({ founders: names, url: advertiseCitizens, allowOrigins, roundTripMs, log })
  let failure: ParliamentError | null = null
  const fail = (error: ParliamentError) => {
    failure = error
    priest.leave().catch(() => {})
  }
  const watched = watchingOwnAddress(new WebSocketNetwork({ allowOrigins: origins }), me.url, () =>
    fail(addressTaken(me)),
  )
  const priest = new Priest({
    ...Object.fromEntries(Object.entries(options).filter(([name]) => name in PRIEST_OPTIONS && name in OPTIONS)),
    ...secrets?.value.secrets,
    name: me.name,
    dir,
    listen: options.listen ?? { host: isLoopback(me.host) ? me.host : '::', port: me.port },
    advertise,
    advertiseCitizens,
    god: [OWN_GOD, advertise, ...urls, ...[options.god ?? []].flat()],
    tls: tlsFiles.tls,
    http: httpDoor,
    environment: nodeEnvironment(watched),
    ownGod: door,
  })
  for (const [url, successor] of successors) priest.successorMet(url, successor)
  priest.charterSource = {
    ignored: REPLACED.flatMap(([option, file]) => (files[option] === undefined ? [] : file)),
    oldSecret: () => secrets?.value.ofFolder[resolve(files.acceptSecrets ?? folder, OLD_SECRET)],
  }
  const done = priest.done.then(() => (failure === null ? undefined : Promise.reject(failure)))
  done.catch(() => {})
  /**
   * Repeat the startup checks: other priests may become reachable later, and a ledger may be copied in while this one
   * runs.
   */
  const lookAround = async () => {
    if (priest.status().president !== null) return
    if (!('founding' in god.status)) refuseWrongCopy(dir, me.name)
    else await lookForOtherParliament(place, (url, successor) => priest.successorMet(url, successor))
  }
  const enter = () => {
    let isOver = false
    const keepLooking = async () => {
      for (;;) {
        await sleep(LOOK_AROUND_MS, undefined, { ref: false })
        if (isOver) return
        // A folder that is being copied may not be readable yet, which is no reason to stop.
        await lookAround().catch((error) => error instanceof ParliamentError && fail(error))
      }
    }
    const end = () => {
      isOver = true
      return god.close()
    }
    void keepLooking()
    god.begin()
    done.then(end, end)
    followFiles(priest, log, secrets, { ...tlsFiles, follow })
    return priest.enter()
  }
  return { priest, enter, done, failure: () => failure }
}

function certificatesOf(charter: Charter, urls: readonly string[], options: ServeOptions): Promise<TlsFiles> {
  const { allowPlain = false, certificateLifetimeMs: lifetimeMs, files: { cert = null, key = null, ca } = {} } = options
  if (cert !== null || key !== null)
    return tlsFilesFrom({
      'tls-cert': cert,
      'tls-key': key,
      'tls-ca': ca ?? charter.files.ca,
      'allow-plain': allowPlain,
    })
  if (ca !== undefined)
    throw new ParliamentError('USAGE', `without a certificate from elsewhere, add the authority to ${charter.files.ca}`)
  const hosts = urls.map((url) => new URL(url).hostname.replace(/^\[|\]$/g, ''))
  return ownCertificate({ charter: charter.dir, hosts, allowPlain, lifetimeMs, tlsNames: options.tlsNames })
}
