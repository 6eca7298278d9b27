import { hostname } from 'node:os'
import { ISLAND_PORT, type IslandOptions, readIsland } from '@paxon/god'
import { cleanText, ParliamentError } from '@paxon/wire'
import { type Settings, type Values, value } from '../input/settings.ts'
import { isWildcard, oneOf } from '../input/value-parsers.ts'
import { insecure, refuseExposure } from './shared-flags.ts'

/**
 * The settings that open `up` to other containers. They can be given only as flags. Variables and config keys of the
 * same names are meant for the command `priest`, and must not expose a local parliament by accident.
 */
export const exposureSettings = {
  // Only loopback or a wildcard is allowed, since local commands need 127.0.0.1.
  listen: value<string>(
    '0.0.0.0 or :: runs one priest that other containers and machines can reach; god stays on 127.0.0.1',
    oneOf(['127.0.0.1', '0.0.0.0', '::']),
    { default: '127.0.0.1', defaultText: '127.0.0.1', isFlagOnly: true },
  ),
  advertise: value<string | null>('with --listen, the host name by which clients reach it', hostFrom, {
    default: null,
    defaultText: "this machine's name",
    isFlagOnly: true,
  }),
  insecure: { ...insecure, isFlagOnly: true },
} satisfies Settings

type Given = Values<typeof exposureSettings> & {
  readonly dir: string
  readonly priests: number | null
  readonly port: number | null
  readonly 'secret-file': string | null
}

/** @throws ParliamentError USAGE */
export function exposureFrom(values: Given): Pick<IslandOptions, 'size' | 'exposure'> {
  const { listen, advertise, dir, priests, port } = values
  if (!isWildcard(listen)) {
    if (advertise !== null)
      throw usage('--advertise has no effect while only this machine can connect: add --listen 0.0.0.0')
    return { size: priests }
  }
  if (port === 0) throw usage('other containers need a port that they know: leave out --port 0, or give another')
  refuseExposure({ ...values, listen: { host: listen, port: (port ?? ISLAND_PORT) + 1 } })
  const why =
    '--listen runs only one priest, because the addresses of further ones would be wrong either for other containers or for the host'
  if ((priests ?? 1) > 1) throw usage(`${why}: leave out --priests, or use "parliament serve"`)
  const existing = readIsland(dir)?.priests.length ?? 1
  if (existing > 1)
    throw usage(
      `${why}, and ${dir} has ${existing}: give another --dir, or start it without --listen and take the others out with "parliament roll remove"`,
    )
  const host = advertise ?? hostIn(hostname())
  if (host === null) throw usage("this machine's name cannot be part of an address: give one with --advertise")
  return { size: 1, exposure: { listen, advertise: host } }
}

/** Returns the host as normalized in a URL, or null if clients could not connect to it. */
function hostIn(text: string): string | null {
  if (!/^(?:[\w.-]{1,200}|\[[\da-f:.]+\])$/i.test(text) || !URL.canParse(`ws://${text}`)) return null
  const host = new URL(`ws://${text}`).hostname
  return host === '0.0.0.0' || host === '[::]' ? null : host
}

function hostFrom(text: string): string {
  const host = hostIn(cleanText(text))
  if (host === null) throw new RangeError('write the host that clients dial, without ws:// and a port, such as paxon')
  return host
}

const usage = (message: string) => new ParliamentError('USAGE', message)
