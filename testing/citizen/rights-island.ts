import type { Citizen, CitizenOptions } from '@paxon/citizen'
import { AuthenticatedNetwork, MemoryNetwork, nodeMac } from '@paxon/messenger'
import type { RightsEntry } from '@paxon/priest'
import type { HostOptions } from '../priest/host.ts'
import { PORT } from '../priest/host.ts'
import { Island } from '../priest/island.ts'
import { TestCitizen } from '../priest/test-citizen.ts'
import { citizenOf } from './citizen.ts'

/** The secret of an entry, or with `shared` that of the parliament. */
export const secretOf = (name: string): string => `open sesame for ${name}`
export const SECRET = secretOf('shared')

export type Prefixes = Readonly<Record<string, Omit<RightsEntry, 'secrets'>>>

export const rightsOf = (prefixes: Prefixes): Record<string, RightsEntry> =>
  Object.fromEntries(Object.entries(prefixes).map(([name, of]) => [name, { ...of, secrets: [secretOf(name)] }]))

/** Three priests in memory with a secret and rights. */
export class RightsIsland extends Island {
  private readonly citizens: Citizen[] = []

  static async with(
    prefixes: Prefixes,
    more: (name: string) => HostOptions = () => ({}),
    foundingLevel?: number,
  ): Promise<RightsIsland> {
    const island = new RightsIsland('alpha', 'beta', 'gamma')
    island.god(island.names, SECRET, foundingLevel)
    for (const name of island.names)
      void island.host(name).start({ secret: SECRET, rights: rightsOf(prefixes), ...more(name) })
    await island.until(() => island.names.every((name) => island.host(name).status.president !== null))
    return island
  }

  /** The client library with the secret of an entry, at one priest. */
  as(name: string, at = this.follower, more: Partial<CitizenOptions> = {}): Citizen {
    const citizen = citizenOf(this, [at.name], { secret: secretOf(name), ...more })
    this.citizens.push(citizen)
    return citizen
  }

  /** A connection with that secret, over which a test sends any request. */
  rawAs(name: string, at = this.follower): TestCitizen {
    return this.rawWith(secretOf(name), at)
  }

  rawWith(secret: string, at = this.follower): TestCitizen {
    const randomHex = (bytes: number) => 'ab'.repeat(bytes)
    const options = { secret, clock: this.clock, randomHex, mac: nodeMac }
    const network = new AuthenticatedNetwork(new MemoryNetwork(this.hub, 'citizen'), options)
    const citizen = new TestCitizen(this, at.name, PORT, network)
    citizen.say({ type: 'hello', versions: [5, 5], parliament: null, seen: 0 })
    return citizen
  }

  setRights(prefixes: Prefixes): void {
    for (const name of this.names) this.host(name).priest.setSecrets({ secret: SECRET, rights: rightsOf(prefixes) })
  }

  closeCitizens(): void {
    for (const citizen of this.citizens) citizen.close()
  }
}
