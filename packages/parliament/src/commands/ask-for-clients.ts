import {
  type ClientList,
  type ClientsAnswer,
  type ClientsQuestion,
  clientListOf,
  clientsAnswerOf,
  decodeClients,
  type HeldAndAwaited,
  leasesOf,
  ParliamentError,
  untoldClients,
  type WithClients,
  withClients,
} from '@paxon/wire'
import type { Values } from '../input/settings.ts'
import { printNote } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom } from '../reloading/certificates.ts'
import { timesOf } from '../scaled-timeouts.ts'
import { type citizenSettings, priestAddresses } from '../settings/priests.ts'
import { countdown } from '../settings/shared-flags.ts'
import { accessWith, askStatus, surveyPriests } from '../survey/ask-all-priests.ts'

type Where = Values<typeof citizenSettings>

/** Finds all priests, and asks each for its clients. @throws ParliamentError as {@link surveyPriests} */
export async function askForClients(values: Where, question: ClientsQuestion, ms: number): Promise<ClientList> {
  const access = accessWith(values['secret-file'], (await tlsFilesFrom(values)).tls, values.url)
  const leftMs = countdown(ms)
  // Keyed by the name and URL that a priest reports, since it may answer at several addresses.
  const answers = new Map<string, ClientsAnswer>()
  const lines = await surveyPriests(await priestAddresses(values), async (url, parliament) => {
    const answer = await askStatus(url, parliament, access, leftMs, question)
    const { reply } = answer
    if (reply?.type === 'status') {
      const told = 'body' in reply ? decodeClients(reply.body) : undefined
      answers.set(`${reply.status.name} ${reply.status.url}`, clientsAnswerOf(reply.status.name, told))
    }
    return answer
  })
  return clientListOf(lines.map(({ name, url }) => answers.get(`${name} ${url}`) ?? untoldClients(name ?? url)))
}

/** How long a hung priest may delay the list of locks, as a multiple of the timeout of `status --watch`. */
const PATIENCE = 3

/** Looks up which client is behind each lock holder and waiter, by who renews its lease. */
export async function nameClients<L extends HeldAndAwaited>(
  values: Where,
  locks: readonly L[],
): Promise<WithClients<L>[]> {
  const leases = leasesOf(locks)
  if (leases.length === 0) return withClients(locks, { clients: [] })
  const ms = Math.min(values.deadline, PATIENCE * timesOf(values).watchedStatusMs)
  const list = await askForClients(values, { leases }, ms).catch((error) => {
    // The locks were read, and are worth printing without their clients.
    if (error instanceof ParliamentError) return clientListOf([])
    throw error
  })
  const named = withClients(locks, list)
  if (named.some(({ holders, waiting }) => [...holders, ...waiting].some(({ client }) => client === null)))
    for (const { message } of list.untold) printNote(message)
  return named
}
