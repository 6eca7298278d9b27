import { readCharter } from '../charter/charter.ts'
import { command } from '../define-command.ts'
import { orNull, type Values } from '../input/settings.ts'
import { hostPort } from '../input/value-parsers.ts'
import { placeOf } from '../serving/place.ts'
import { DATA, prepareServing } from '../serving/serve.ts'
import { certificateLifetime, charterDir, requiredCharter } from '../settings/charter.ts'
import { optionsOf, priestSettings } from '../settings/priest-settings.ts'
import { at } from '../settings/priests.ts'
import { tlsName } from '../settings/tls.ts'
import { printConfig, runPriest } from './priest.ts'

const { name: _name, advertise: _advertise, insecure: _insecure, ...rows } = priestSettings
const ofCharter = { defaultText: 'that of the charter' }

export const settings = {
  charter: charterDir,
  host: orNull(
    'what others dial: the host of a founder, or NAME=HOST:PORT for a machine that the charter does not name',
    (text) => text,
    "the founder with this machine's name or address",
    'PARLIAMENT_HOST',
  ),
  at: { ...at, describe: 'a priest to ask, where the founders have been replaced; repeatable', defaultText: 'none' },
  'tls-name': tlsName,
  'certificate-lifetime': certificateLifetime,
  ...rows,
  god: {
    ...rows.god,
    describe: 'the address of a separate "parliament god", needed only while you move from it to a charter; repeatable',
  },
  dir: {
    ...rows.dir,
    describe: 'a folder for this priest alone, which writes DIR/NAME',
    default: DATA,
    defaultText: DATA,
  },
  listen: orNull(
    'HOST:PORT to listen on',
    hostPort,
    'all addresses, unless --host is a loopback address',
    'PARLIAMENT_LISTEN',
  ),
  'secret-file': { ...rows['secret-file'], ...ofCharter },
  'accept-secrets': { ...rows['accept-secrets'], defaultText: 'the files accepted-* of the charter' },
  rights: { ...rows.rights, ...ofCharter },
  'tls-cert': {
    ...rows['tls-cert'],
    describe: 'a PEM file with a certificate from elsewhere',
    defaultText: 'it issues one',
  },
  'tls-key': { ...rows['tls-key'], defaultText: 'none' },
  'tls-ca': { ...rows['tls-ca'], describe: 'a PEM file with the authorities of such certificates', ...ofCharter },
}

export const serve = command({
  usage: 'serve',
  describe:
    'run a priest of a charter, with TLS, HTTP and the console at one port. It logs on stdout, leaves at SIGTERM, and never founds a parliament',
  settings,
  examples: [
    ['serve --charter charter --host a.example.org', 'a founder, with its ledger in ./data'],
    ['serve --charter charter --host delta=d.example.org', 'a newcomer, which "roll add delta" gives a seat'],
  ],
  run: (call) => (call.values['print-config'] ? printConfig(settings, call) : run(call.values)),
})

function run(values: Values<typeof settings>): Promise<number> {
  const charter = requiredCharter(values)
  const host = values.host ?? undefined
  const { name } = placeOf(readCharter(charter).founders, host)
  return runPriest(values, name, async (own) => {
    const { environment: _, ...options } = await optionsOf(values)
    const { priest, enter, done } = await prepareServing({
      ...options,
      ...own,
      charter,
      host,
      dir: values.dir,
      at: values.at ?? [],
      allowPlain: values['allow-plain'],
      allowOrigins: values['allow-origin'],
      tlsNames: values['tls-name'],
      certificateLifetimeMs: values['certificate-lifetime'] ?? undefined,
      files: {
        secret: values['secret-file'] ?? undefined,
        acceptSecrets: values['accept-secrets'] ?? undefined,
        rights: values.rights ?? undefined,
        cert: values['tls-cert'] ?? undefined,
        key: values['tls-key'] ?? undefined,
        ca: values['tls-ca'] ?? undefined,
      },
    })
    return { law: options.law, priest, enter, done }
  })
}
