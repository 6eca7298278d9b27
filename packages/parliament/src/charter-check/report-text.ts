import { withoutControls } from '@paxon/law'
import { counted, shellWord, timeText } from '@paxon/wire'
import type { Charter } from '../charter/charter.ts'
import { advice, forCompose } from '../output/advice.ts'
import type { Compared } from './differences.ts'
import type { AuthorityStage, SecretStage, Step } from './next-step.ts'
import type { CharterReport, OldSecretUser } from './report.ts'

const STATES: Readonly<Record<Compared['state'], string>> = {
  same: 'has this charter',
  differs: 'lacks this charter',
  'no answer': 'does not answer',
}

const SECRET: Readonly<Record<SecretStage, string>> = {
  settled: 'This charter has one main secret.',
  'new accepted': 'This charter accepts the new secret, and still uses the old one.',
  'old accepted': 'This charter still accepts an old secret besides its main one.',
  'files left': 'This charter has one main secret, which its files accepted-* only repeat.',
  unclear:
    'This charter has accepted-new without accepted-old. To change to that secret, copy the file secret to accepted-old; otherwise delete accepted-new.',
}

const AUTHORITY: Readonly<Record<AuthorityStage, string>> = {
  settled: 'It has no unfinished change of the CA.',
  'new written': 'It has a new CA, which it does not trust yet.',
  'new trusted': 'It trusts the new CA, and still issues certificates from the old one.',
  'old trusted': 'It issues certificates from the new CA, and still trusts the old one.',
  'key missing': 'It has ca.crt.new but not the key of that CA, so go on in a copy that has all files.',
  'unused trusted':
    'It trusts more than one CA of Paxon, as after a change that was given up. A new change of the CA ends all earlier ones.',
}

const STEPS: Readonly<Record<Step['does'], string>> = {
  'trust new': 'Trust the new CA too.',
  'use new secret': 'Use the new secret. Clients with the old one go on working.',
  'end old secret': 'End the old secret, and with it the old URLs and tokens of all accounts.',
  tidy: 'Remove the files that are left over.',
  'use new key': 'Issue certificates from the new CA.',
  'end old authority':
    'Stop trusting the old CA. Clients go on working, and trust it until they get a new URL or ca.crt.',
}

const HOW_TO_COPY = 'The copy must also delete files that you have removed, as "rsync --delete" does.'

export function reportText(report: CharterReport, { dir, files }: Charter, isForCompose = false): string {
  const paragraphs = [
    [`${SECRET[report.secret]} ${AUTHORITY[report.authority]}`],
    report.priests.map(
      ({ name, url, state, reasons }) =>
        `${name}${url === null ? '' : ` at ${url}`} ${STATES[state]}${reasons[0] ? ': ' : ''}${reasons.join('; ')}.`,
    ),
    othersLines(report),
    configLines(report, files.config),
    usersLines(report),
    trustLines(report, files.ca),
    // Under Docker Compose, root creates the new files, but the local priest reads them as user 1000.
    nextLines(report, isForCompose ? [`chown -R 1000 ${shellWord(dir)}`] : []),
  ]
  const text = paragraphs.flatMap((lines) => (lines.length > 0 ? lines.join('\n') : [])).join('\n\n')
  return withoutControls(isForCompose ? forCompose(text) : text, '\n')
}

/** Explains why `report.isReady` is false. */
export function obstacleIn({ priests, isRollKnown, leaving, oldSecretUsers }: CharterReport): string {
  const connected = oldSecretUsers.filter(({ isConnected }) => isConnected).length
  return [
    ...priests.flatMap(({ name, state }) => (state === 'same' ? [] : `${name} ${STATES[state]}`)),
    ...leaving.map((name) => `the removal of ${name} from the roll is not finished`),
    ...(isRollKnown ? [] : ['no priest tells the roll, or priests of several parliaments answer']),
    ...(connected > 0 ? [`the old secret is still used by ${counted(connected, 'connected client')}`] : []),
  ].join(', and ')
}

const othersLines = ({ removed, away }: CharterReport): string[] => [
  ...removed.map((name) => `${name} was removed from the roll, and does not count. Give its machine no copy.`),
  ...away.map((name) => `${name} has no seat and does not answer, so it does not count.`),
]

function configLines({ config }: CharterReport, file: string): string[] {
  if (config === null) return []
  const unknown = config.priests.filter((_, place) => config.at[place] === null)
  return unknown.length > 0
    ? [`${file} should name ${config.priests.join(', ')}, but no priest tells the address of ${unknown.join(', ')}.`]
    : [`${file} differs from the roll. On every machine it should be:`, JSON.stringify(config, null, 2)]
}

function usersLines({ oldSecretUsers: users, secret, hasMoreClients }: CharterReport): string[] {
  const named = (heading: string, some: readonly OldSecretUser[]) => [
    ...(some.length > 0 ? [heading] : []),
    ...[...new Set(some.map(({ line }) => line))].flatMap((line) => [
      ...some
        .filter((user) => user.line === line)
        .map(({ label, agoMs }) => `  ${label}, last used ${timeText(agoMs)} ago`),
      `    The new access is printed by: ${line}`,
    ]),
  ]
  const gone = users.filter(({ isConnected }) => !isConnected)
  const isCommand = ({ label }: OldSecretUser) => label.startsWith('parliament ')
  return [
    ...named(
      'These clients are connected with the old secret, and need a new URL or token:',
      users.filter(({ isConnected }) => isConnected),
    ),
    ...named(
      'These clients have used the old secret, and may still do so. They need a new URL or token:',
      gone.filter((user) => !isCommand(user)),
    ),
    ...named(
      'These commands, perhaps your own, have run with the old secret. They need this charter, or else a new URL:',
      gone.filter(isCommand),
    ),
    ...(hasMoreClients && users.length > 0 ? ['The priests know more clients than these lists can show.'] : []),
    ...(secret === 'old accepted'
      ? ['A priest forgets a client after a day, or when it restarts, so think of jobs that run rarely.']
      : []),
  ]
}

function trustLines(report: CharterReport, ca: string): string[] {
  const { mustTrust, config, oldCertificates, uncheckedClients, hasMoreClients } = report
  if (mustTrust === null)
    return oldCertificates.map((name) => `The old CA must stay until ${name} has a --tls-cert from another one.`)
  return [
    'Once ca.key is swapped, a client that does not trust the new CA fails at its next connection. No priest can see what a client trusts, so check that yourself. A URL is good if it was printed after the new CA was added to ca.crt. These lines print one:',
    `  for the main secret: ${advice('url', [], { present: config !== null })}`,
    `  for each account: ${advice('account url', ['NAME'])}`,
    ...mustTrust.entries.map(({ name, line }) => `  for the entry ${name}: ${line}`),
    ...(uncheckedClients.length > 0
      ? ['These connected clients are unchecked. With an old URL they work until a priest restarts, and then fail:']
      : []),
    ...uncheckedClients.map((label) => `  ${label}`),
    ...(hasMoreClients ? ['The priests know more clients than they can list.'] : []),
    `Give ${ca} to proxies, to monitoring and to all callers over HTTP${mustTrust.http.length > 0 ? ', such as:' : '.'}`,
    ...mustTrust.http.map((label) => `  ${label}`),
  ]
}

function nextLines(report: CharterReport, afterSteps: readonly string[]): string[] {
  const { isReady, priests, next, authority, oldSecretUsers, secret, mustTrust, isRollKnown, leaving } = report
  const again = advice('charter', [], { wait: '2m' })
  if (!isReady) {
    const lacking = priests
      .flatMap(({ name, state }) => (state === 'differs' && !leaving.includes(name) ? name : []))
      .join(', ')
    const targets = isRollKnown ? lacking : 'the present priests, since config.json may also name removed ones'
    const cutsOff = secret !== 'old accepted' && oldSecretUsers.some(({ isConnected }) => isConnected)
    const when = cutsOff ? 'A copy cuts off the clients above. If you want that' : 'If this is the newest charter'
    return [
      `No further step is safe yet, since ${obstacleIn(report)}.`,
      ...(lacking === ''
        ? []
        : [`${when}, copy it to ${targets}. Give no copy to a machine that you no longer trust. ${HOW_TO_COPY}`]),
      `Check again with: ${again}`,
    ]
  }
  if (next.length === 0 && report.config !== null) return ['Correct config.json as shown above, and copy the charter.']
  if (next.length === 0)
    return authority === 'settled' && secret === 'settled'
      ? ['No step is left. If you have replaced the CA, clients trust the old one until they get a new URL or ca.crt.']
      : []
  const needsCare = mustTrust !== null || oldSecretUsers.length > 0
  return [
    `${needsCare ? 'The priests are ready. Once you have checked the clients above, run' : 'Run'} the next step where you edit the charter:`,
    '',
    ...next.flatMap(({ does, lines }) => [`# ${STEPS[does]}`, ...lines]),
    ...afterSteps,
    '',
    `Then copy the charter to ${priests.map(({ name }) => name).join(', ')}, and to machines that only run commands. ${HOW_TO_COPY}`,
    `Check again with: ${again}`,
  ]
}
