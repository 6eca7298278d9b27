import { type DefinedLaw, FIRST_LEVEL, FunctionsLaw, isDefinedLaw, KeyValueLaw, type Law } from '@paxon/law'
import {
  checkOptionsOf,
  type Door,
  type ListenOptions,
  type OptionNames,
  type Secret,
  type TlsOptions,
} from '@paxon/messenger'
import type { Bounds, Name, Timing } from '@paxon/synod'
import { badRequest, lawSchema, listOf, nameValue, type Optional, ParliamentError } from '@paxon/wire'
import type { Environment } from './environment.js'
import type { HttpDoor, HttpHost } from './http-host.js'
import type { Log } from './logging/log.js'
import type { BookFile } from './messagebook/book-file.js'
import type { BookForm } from './messagebook/decree-texts.js'
import type { RequestLimits } from './request-limits.js'
import type { Secrets } from './rights/secrets.js'
import type { SnapshotIntervals } from './snapshots/snapshots.js'
import type { StoppedNote } from './stopping.js'

/** Options of a `Priest`. Only `name` and `dir` are required. */
export interface PriestOptions extends Omit<Secrets, 'secret'>, PriestTuning {
  /** A lower-case letter, and up to 30 more of `a-z`, `0-9` and `-`. */
  readonly name: string
  /**
   * The data folder. This priest's ledger is in `DIR/NAME/ledger`. A relative path counts from the working folder
   * when the Priest is made.
   */
  readonly dir: string
  /**
   * Addresses of gods, `ws://host:port`. They found the parliament and tell where the others are. Not needed once the
   * ledger knows that.
   */
  readonly god?: readonly string[] | undefined
  /**
   * A secret of at least 16 bytes that priests, citizens and god must all know; none unless given. It may be the
   * content of the secret's file, since white space around it does not count.
   */
  readonly secret?: Secret | undefined
  /**
   * `{ cert, key, ca }`, each the content of a PEM file; none unless given. With a certificate the priest advertises
   * `wss://` and makes no plain connection, unless `allowPlain` is true. {@link Priest.setTls} exchanges the three.
   */
  readonly tls?: TlsOptions | undefined
  /** Allow other machines to connect although there is no secret. */
  readonly insecure?: boolean | undefined
  /** Where it listens for priests and citizens; default: a free port of 127.0.0.1. Port 0 stands for a free one. */
  readonly listen?: { readonly host: string; readonly port: number } | undefined
  /**
   * Where other priests find this one; default `ws://HOST:PORT` as in `listen`. Behind a reverse proxy that chooses by
   * the path, the address has that path.
   */
  readonly advertise?: string | undefined
  /** Where citizens find it. Unlike the flag it does not follow `advertise`: the default is the address of `listen`. */
  readonly advertiseCitizens?: string | undefined
  /**
   * The longest round trip to expect to other priests, god and citizens, in ms; default 300, at most 2,000. The times
   * that wait for the network grow with it, and a smaller value shortens none. Priests need not agree on it.
   */
  readonly roundTripMs?: number | undefined
  /** With `httpDoor` the priest also answers HTTP at its port (docs/reference/HTTP.md). Default: it does not. */
  readonly http?: ((host: HttpHost) => HttpDoor) | undefined
  /**
   * The result of `defineLaw`, or a `Law`. Of that, each `Priest` needs a new one, also when it follows one of the same
   * name. Default: the built-in key-value law.
   */
  readonly law?: Law | DefinedLaw | undefined
  /** A logger such as pino, which gets the events of docs/reference/LOGS.md. By default nothing is logged. */
  readonly log?: Log | undefined
  /** Start although a STOPPED.json says that this priest has stopped by itself. */
  readonly resume?: boolean | undefined
  /**
   * This priest is meant to stay a learner: while its name has no seat, it is {@link Priest.ready} once it has caught
   * up. A change of the roll that names it still gives it a seat.
   */
  readonly noSeat?: boolean | undefined
  /**
   * This priest is far away or weak, and should preside only if no other can. It votes as always. While another priest
   * presides, its clients move there.
   */
  readonly lastResort?: boolean | undefined
  /**
   * The metrics name each account and each prefix with a memory limit. Default false, since `GET /metrics` needs no
   * secret.
   */
  readonly teamMetrics?: boolean | undefined
  /**
   * While this priest has a seat, the feature level does not rise above this one, so that an upgrade can be taken back.
   * A level that is higher already stays. Default: it rises once all priests support the next one.
   */
  readonly holdLevel?: number | undefined
  /** Record all messages in a messagebook, with decrees whole or as digests; none unless given. */
  readonly messagebook?: BookForm | undefined
  /** The size at which the messagebook ends, as it does on a full disk; none unless given. The priest goes on. */
  readonly messagebookLimitBytes?: number | undefined
  /**
   * How many bytes of old decrees the ledger keeps at least, once snapshots stand for them; default 64 MiB. `all` keeps
   * every decree. Watches can read at least half of it. The ledger always keeps what priests need that were absent for
   * a short time.
   */
  readonly history?: number | 'all' | undefined
  /** How much passes between two snapshots while this priest presides; default 100,000 decrees or 32 MiB. */
  readonly snapshotIntervals?: Optional<SnapshotIntervals> | undefined
}

/** The options for tuning and tests. Most programs need none of them. */
interface PriestTuning {
  /** The times of the protocol. Those that are given here do not grow with `roundTripMs`. */
  readonly timing?: Optional<Timing> | undefined
  /** Limits of what the protocol keeps, and of what it sends at once. */
  readonly bounds?: Optional<Bounds> | undefined
  /** How many requests may wait in this priest, and how many bytes they may have. */
  readonly requestLimits?: Optional<RequestLimits> | undefined
  /** The size of the ledger's pages; default: the ledger's own. */
  readonly pageBytes?: number | undefined
  /**
   * The highest feature level that this priest supports; default: all that the program does. Tests of upgrades use a
   * lower one to get an older release.
   */
  readonly latestLevel?: number | undefined
  /** Clock, network, disk and random numbers; default `nodeEnvironment()`. docs/reference/PLATFORMS.md shows a use. */
  readonly environment?: Environment | undefined
  /** Default: `STOPPED.json` in the priest's folder. */
  readonly stoppedNote?: StoppedNote | undefined
  /** @internal No other program needs this event loop, so an idle priest saves its snapshots without rests. */
  readonly hasOwnProcess?: boolean | undefined
  /** Default: `messagebook.jsonl` in the priest's folder. */
  readonly openBookFile?: ((path: string) => BookFile) | undefined
  /** @internal */
  readonly ownGod?: OwnGod | undefined
}

/** A god at a priest's port, behind the priest's certificate and secrets. It founds only on command. */
export interface OwnGod {
  readonly door: Door
  /** Answers the GET requests that are not the priest's. */
  readonly onGet: ListenOptions['onGet']
  /** The priest has learnt where citizens find the others. */
  readonly onAddresses: (urls: ReadonlyMap<Name, string>) => void
}

/** A misspelling is refused where a priest without the option would go wrong in silence. */
export const OPTIONS: OptionNames<Omit<PriestOptions, 'http'>> = {
  name: 'rare',
  dir: 'rare',
  god: true,
  secret: true,
  acceptSecrets: true,
  rights: true,
  tls: 'rare',
  insecure: true,
  listen: true,
  advertise: true,
  advertiseCitizens: true,
  roundTripMs: 'rare',
  law: 'rare',
  log: 'rare',
  resume: true,
  noSeat: 'rare',
  lastResort: 'rare',
  teamMetrics: 'rare',
  holdLevel: true,
  environment: 'rare',
  pageBytes: 'rare',
  stoppedNote: 'rare',
  hasOwnProcess: 'rare',
  messagebook: true,
  messagebookLimitBytes: 'rare',
  openBookFile: 'rare',
  ownGod: 'rare',
  history: true,
  snapshotIntervals: 'rare',
  timing: 'rare',
  bounds: 'rare',
  requestLimits: 'rare',
  latestLevel: 'rare',
}

/**
 * Checks what a program without types may get wrong. The addresses of gods may be one text, as in a variable.
 * @throws ParliamentError BAD_REQUEST
 */
export function priestOptionsFrom(options: PriestOptions): PriestOptions {
  // A program may pass its own settings object, in which `http` means something else. Only a function is a door.
  checkOptionsOf('a Priest', options, typeof options?.http === 'function' ? { ...OPTIONS, http: 'rare' } : OPTIONS)
  const { http, ...others } = options
  const usable = typeof http === 'function' ? options : others
  const { name, dir, listen, messagebook, messagebookLimitBytes: bookBytes, history, holdLevel } = options
  const god: unknown = options.god ?? []
  if (typeof name !== 'string') throw badRequest(`name is ${nameValue(name)}: give this priest's name, such as alpha.`)
  if (typeof dir !== 'string') throw badRequest(`dir is ${nameValue(dir)}: give the path of a folder.`)
  if (listen !== undefined && !isPort(listen?.port))
    throw badRequest('listen is not a host with a port from 0 to 65535: write it as { host: "127.0.0.1", port: 4701 }.')
  if (typeof messagebook === 'string' && messagebook !== 'whole' && messagebook !== 'digest')
    throw badRequest(`messagebook is ${nameValue(messagebook)}: write "whole" or "digest", or leave it out.`)
  if (bookBytes !== undefined && !(Number.isSafeInteger(bookBytes) && bookBytes > 0))
    throw badRequest(`messagebookLimitBytes is ${nameValue(bookBytes)}: give a number of bytes, or leave it out.`)
  if (history !== undefined && history !== 'all' && !(Number.isSafeInteger(history) && history >= 0))
    throw badRequest(`history is ${nameValue(history)}: give a number of bytes, or "all".`)
  if (holdLevel !== undefined && !(Number.isSafeInteger(holdLevel) && holdLevel >= FIRST_LEVEL))
    throw badRequest(`holdLevel is ${nameValue(holdLevel)}: give the feature level that the parliament has, such as 4.`)
  const gods = (Array.isArray(god) ? god : [god]).flatMap((text: unknown) => {
    if (typeof text === 'string') return listOf(text)
    throw badRequest(`god has ${nameValue(text)}: give addresses such as ws://god:4700.`)
  })
  // An address without a scheme could never be dialled, so it gets ws://. Other schemes stay, since http:// works too.
  return { ...usable, god: gods.map((url) => (/^[a-z]+:\/\//i.test(url) ? url : `ws://${url}`)) }
}

/** Node also takes a port as text. */
const isPort = (port: unknown): boolean => /^\d{1,5}$/.test(String(port)) && Number(port) <= 65_535

const METHODS = ['apply', 'query', 'snapshot', 'restore'] as const

/** Checks a law from a program that may not check types. @returns why it is no law; null when it is one */
export function lawObjection(given: unknown): string | null {
  const fields = Object(isDefinedLaw(given) ? FunctionsLaw.of(given) : given) as Partial<Record<keyof Law, unknown>>
  const { name, version } = lawSchema.shape
  const missing = [
    ...(name.safeParse(fields.name).success ? [] : ['name (1 to 200 characters)']),
    ...(version.safeParse(fields.version).success ? [] : ['version (a whole number from 1)']),
    ...METHODS.filter((method) => typeof fields[method] !== 'function'),
  ]
  if (missing.length === 0) return null
  return typeof given === 'function' ? 'it is a class: make one with new' : `it needs ${missing.join(', ')}`
}

/** Laws that a priest of this process keeps, or has kept. */
const claimed = new WeakSet<Law>()

/**
 * Takes the given law, or a new key-value law, for one priest alone. A second priest would apply its whole ledger on
 * top of the state that the law has from the first one. The same holds for the next run of the same priest.
 * @throws ParliamentError USAGE: it is no law, or a priest keeps it or has kept it
 */
export function claimLaw(given: PriestOptions['law'], onThrown?: (name: string, error: Error) => void): Law {
  const law = isDefinedLaw(given) ? FunctionsLaw.of(given, onThrown) : (given ?? new KeyValueLaw())
  const objection = lawObjection(law)
  if (objection !== null) throw new ParliamentError('USAGE', `the option law is not a law: ${objection}`)
  if (claimed.has(law)) {
    const why = `the law ${law.name} belongs to another priest, or to one that has left`
    throw new ParliamentError('USAGE', `${why}: give each Priest a law of its own`)
  }
  claimed.add(law)
  return law
}

/** For a priest that could not enter: its law has applied nothing, so the next priest may have it. */
export const releaseLaw = (law: Law): boolean => claimed.delete(law)
