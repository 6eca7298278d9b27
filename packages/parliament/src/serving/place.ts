import { isIP } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { hideCredentials, ParliamentError, quoted } from '@paxon/wire'
import { type Founder, founderAt, type Host, hostFrom, hostText } from '../charter/hosts.ts'

/** A machine's host name and IP addresses. */
export interface Machine {
  readonly name: string
  readonly addresses: readonly string[]
}

const thisMachine = (): Machine => ({
  name: hostname().toLowerCase(),
  addresses: Object.values(networkInterfaces()).flatMap((all = []) => all.map(({ address }) => address)),
})

/**
 * Returns the name and address of the priest that is to run here.
 * @param host `HOST[:PORT]` of a founder, `NAME=HOST[:PORT]` of any priest, or undefined to match this machine against
 * the founders
 * @throws ParliamentError USAGE
 */
export function placeOf(founders: readonly Founder[], host: string | undefined, machine?: Machine): Founder {
  const given = host === undefined ? null : hostOrRefuse(host)
  const fitting = given === null ? foundersOn(machine ?? thisMachine(), founders) : founders.filter(fits(given))
  const [only, second] = fitting
  if (only !== undefined && second === undefined) return only
  if (given?.name != null) return founderAt(given.name, given)
  const hosts = (only === undefined ? founders : fitting).map((each) => hostText(each, founders)).join(', ')
  const here = host ?? 'this machine'
  throw new ParliamentError(
    'USAGE',
    only === undefined
      ? `the charter does not name ${here}: give one of ${hosts} as the option \`host\`, or a new name with its host, such as delta=${host ?? 'd.example.org'}`
      : `the charter has several priests on ${here}: give one of ${hosts} as the option \`host\``,
  )
}

const fits =
  ({ name, host, port }: Host) =>
  (founder: Founder): boolean =>
    founder.host === host && founder.port === (port ?? founder.port) && founder.name === (name ?? founder.name)

/**
 * Returns the founders whose host is this machine. The short name `a` also matches the host `a.example.org`, since a
 * pod, for example, knows only its short name.
 */
const foundersOn = ({ name, addresses }: Machine, founders: readonly Founder[]): Founder[] =>
  founders.filter(({ host }) =>
    isIP(host) === 0 ? host === 'localhost' || `${host}.`.startsWith(`${name}.`) : addresses.includes(host),
  )

function hostOrRefuse(text: string): Host {
  try {
    return hostFrom(text)
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new ParliamentError('USAGE', `${quoted(hideCredentials(text))} is not a host: ${error.message}`)
  }
}
