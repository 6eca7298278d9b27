import { AuthenticatedNetwork, isLoopback, platformMac } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { KnownPriests } from '../console/known-priests.ts'
import { serveConsole } from '../console/server.ts'
import { command } from '../define-command.ts'
import { value } from '../input/settings.ts'
import { hostPort, isWildcard } from '../input/value-parsers.ts'
import { EXIT, print, warn } from '../output/print-and-exit-codes.ts'
import { tlsFilesFrom, warningsOnStderr } from '../reloading/certificates.ts'
import { followSecret } from '../reloading/client-secret.ts'
import { timesOf } from '../scaled-timeouts.ts'
import { chamberSite, NO_SITE } from '../settings/chamber-site.ts'
import { founderNames } from '../settings/charter.ts'
import { citizenSettings, priestAddresses, sayGuessed } from '../settings/priests.ts'
import { countdown } from '../settings/shared-flags.ts'
import { onSignals } from '../signals.ts'
import { accessWith, askStatus } from '../survey/ask-all-priests.ts'

const { deadline: _, ...connecting } = citizenSettings

export const webConsole = command({
  usage: 'console',
  describe:
    'serve the web console on this machine until Ctrl-C, and print its link. Whoever has the link has the rights of your URL or charter',
  settings: {
    ...connecting,
    listen: value('HOST:PORT to listen on; the host is a loopback address, or 0.0.0.0 in a container', hostPort, {
      default: { host: '127.0.0.1', port: 0 },
      defaultText: 'a free port of 127.0.0.1',
    }),
  },
  examples: [
    ['console --charter charter', 'with all rights'],
    ['console --listen 127.0.0.1:4710', 'at a fixed port, for "ssh -L 4710:127.0.0.1:4710"'],
  ],
  run: async ({ values, json }) => {
    const { listen } = values
    const site = chamberSite()
    if (site === undefined) throw new ParliamentError('USAGE', NO_SITE)
    if (isWildcard(listen.host))
      warn('the console has no TLS: listen on all addresses only in a container whose port is published on 127.0.0.1')
    else if (!isLoopback(listen.host))
      throw new ParliamentError('USAGE', 'the console has no TLS: listen on 127.0.0.1, and reach it with "ssh -L"')
    else if (process.env.PARLIAMENT_CHAMBER)
      warn(`a browser outside god's container cannot open this link: "parliament chamber" prints one that it can`)
    const addresses = await priestAddresses(values)
    const tlsFiles = await tlsFilesFrom(values)
    const access = accessWith(values['secret-file'], tlsFiles.tls, values.url)
    const { statusMs } = timesOf(values)
    const priests = new KnownPriests(addresses, (url) =>
      askStatus(url, addresses.parliament, access, countdown(statusMs)),
    )
    await priests.find()
    if (addresses.guessed) sayGuessed()
    const { secret = null, clock, randomHex } = access
    const network = new AuthenticatedNetwork(access.network, { secret, clock, randomHex, mac: platformMac })
    const founders = await founderNames(values)
    const { link, close } = await serveConsole({ listen, site, priests, founders, network, dialMs: statusMs })
    const stopTls = tlsFiles.follow(warningsOnStderr, (tls) => access.network.set(tls))
    const stopSecret = await followSecret(values['secret-file'], secret, (next) => {
      Object.assign(access, { secret: next })
      network.keyring?.replace(next, [])
    })
    const interrupted = new Promise((resolve) => onSignals(resolve))
    print(json, { console: link }, link)
    if (process.stderr.isTTY) process.stderr.write('parliament: open this link in a browser; Ctrl-C ends the console\n')
    await interrupted
    stopTls()
    stopSecret()
    close()
    return EXIT.DONE
  },
})
