import {
  type ClientList,
  type ClientsAnswer,
  type ClientsQuestion,
  clientListOf,
  clientsAnswerOf,
  ParliamentError,
  untoldClients,
} from '@paxon/wire'
import { Citizen } from './citizen.ts'
import type { CallOptions } from './options.ts'

/**
 * Asks priests for their clients. Needs no majority; the result names the priests that reported nothing.
 * @param priests maps each priest's name to a citizen that connects only to that priest
 * @throws ParliamentError ABORTED
 */
export async function askClients(
  priests: ReadonlyMap<string, Citizen>,
  { most, leases, only, ...limits }: ClientsQuestion & CallOptions = {},
): Promise<ClientList> {
  const ask = async ([priest, citizen]: readonly [string, Citizen]): Promise<ClientsAnswer> => {
    try {
      const { clients } = await Citizen.glance(citizen, limits, { most, leases, only })
      return clientsAnswerOf(priest, clients)
    } catch (error) {
      if (!(error instanceof ParliamentError) || error.code === 'ABORTED') throw error
      return untoldClients(priest)
    }
  }
  return clientListOf(await Promise.all([...priests].map(ask)), most)
}
