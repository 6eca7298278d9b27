import type { PriestStatus } from '@paxon/citizen'
import { nameOf } from '@paxon/synod'
import { judgeHealth, type ListedClient, SAMPLE_MS, type Sample } from '@paxon/wire'
import { legislator } from '../../../testing/wire/status.ts'
import { flooderOf, ratesOf } from '../src/live/account-use.ts'
import { bannerOf, slowDisks, slowedTeams } from '../src/live/banner.ts'
import type { Follower } from '../src/live/follower.ts'
import { PageHistory, storeOf } from '../src/live/history.ts'
import { causeAt, hourOf, type Life, sampleWith } from '../src/live/hour.ts'
import { marksOf } from '../src/live/hour-marks.ts'
import { furthestOf, type LivePriest, sightingOf, wholeParliament } from '../src/live/live-scene.ts'
import { captionOf, stateOf } from '../src/live/priest-rows.ts'
import { quotaRefusals, refusalText } from '../src/live/refused-writes.ts'
import type { Settings } from '../src/live/settings.ts'
import { UseReading } from '../src/live/use-reading.ts'
import { clientOf, listOf } from './listed-clients.ts'

/** From states to sentences. COMMANDS.md lists the fact on which each sentence rests. */

interface Scene {
  /** What the priests have answered, round by round. */
  readonly looks?: LivePriest[][]
  readonly accounts?: NonNullable<Settings['accounts']>[]
  /** What alpha has sampled in the minute before the page was opened. */
  readonly life?: Life
  readonly clients?: ListedClient[]
}

const OPENED = 60_000
const NAMES = ['alpha', 'beta', 'gamma']

/** The statuses of those seats that are not `missed`, under the president alpha. */
function answering(more: Partial<PriestStatus> = {}, missed: string[] = [], names = NAMES): LivePriest[] {
  const seats = names.map((name) => ({ name: nameOf(name), present: !missed.includes(name) }))
  const roll = {
    seats: seats.map(({ name }) => ({ name, incarnation: 1, since: NAMES.includes(name) ? 1 : 34 })),
    wanted: names.map(nameOf),
    changedAt: names === NAMES ? 0 : 31,
    isSettled: true,
    former: NAMES.filter((name) => !names.includes(name)).map((name) => ({ name: nameOf(name), until: 33 })),
  }
  const statusOf = (name: string) =>
    legislator(name, { president: 'alpha', ballot: [1, 'alpha'], seats, roll, ...more })
  return names.map((name) =>
    missed.includes(name) ? silent(name) : { name, status: statusOf(name), silence: null, ledger: [] },
  )
}

const silent = (name: string, more: Partial<LivePriest> = {}): LivePriest => ({
  name,
  status: null,
  silence: 'no connection',
  ledger: [],
  ...more,
})

/** One decree passes in each second. @param missedTo gamma is missed from the tenth second until then */
function lifeWith(missedTo: number | null, more: (step: number) => Partial<Sample> = () => ({})): Life {
  const quiet = { decrees: 5, writes: 5, reads: 0, refusals: 0, cause: '', syncUs: 900, rss: 1, usedBytes: null }
  const samples = Array.from({ length: OPENED / SAMPLE_MS }, (_, step) => ({
    ...quiet,
    from: step * SAMPLE_MS,
    to: (step + 1) * SAMPLE_MS,
    decree: 5 * (step + 1),
    ...more(step),
  }))
  const view = (at: number, ...absent: string[]) => ({ at, ballot: [1, 'alpha'] as const, absent })
  return {
    priest: 'alpha',
    life: '',
    samples,
    views: missedTo === null ? [view(0)] : [view(0), view(10_000, 'gamma'), view(missedTo)],
  }
}

function quota(limitBytes: number | null, more: Partial<PriestStatus> = {}): LivePriest[] {
  const prefixes =
    limitBytes === null ? [] : [{ prefix: 'billing/', usedBytes: 116, limitBytes, usedPercent: 11_600 / limitBytes }]
  return answering({ ...more, store: { keys: 1, usedBytes: 116, limitBytes: 2 ** 20, usedPercent: 0, prefixes } })
}

const WELL = answering()
const DEAD = answering({}, ['gamma'])
const REPLACED = answering({}, [], ['alpha', 'beta', 'delta'])
const UNSEEN = WELL.map((priest) => ({ ...priest, silence: 'no connection' }))
const REFUSING = NAMES.map((name) => silent(name, { refusesSecret: true }))
const HIDDEN = WELL.with(2, silent('gamma'))
const LEADERLESS = { president: null, ballot: null }
const ALONE = answering(LEADERLESS, ['beta', 'gamma'])
const BILLING = { name: 'billing', read: [], write: ['billing/'], rate: 40, bandwidth: null, isRotating: false }
const asTeam = (rate: number) => answering({ entry: 'billing', rights: { ...BILLING, isAccount: true, rate } })
const reading = (read: string[], isAccount = true) => ({
  entry: 'audit',
  rights: { ...BILLING, isAccount, read, write: [] },
})
const RESEATED = answering({
  roll: {
    seats: NAMES.map((name) => ({ name: nameOf(name), incarnation: 1, since: name === 'gamma' ? 50 : 1 })),
    wanted: NAMES.map(nameOf),
    changedAt: 47,
    isSettled: true,
    former: [],
  },
})
const REFUSED = { writes: 100, refusals: 100, passed: 0, writtenBytes: 10_240_000, passedBytes: 0 }
const OUTAGE = /no write can pass|No majority|form a majority|absent|is back|there again/

function sentencesOf({ looks = [WELL], accounts = [], life = lifeWith(null), clients = [] }: Scene): string {
  const history = new PageHistory()
  for (const [at, look] of looks.entries()) history.add(OPENED + at, wholeParliament(look))
  for (const [at, told] of accounts.entries()) history.compare(OPENED + at, { accounts: told })
  const priests = wholeParliament(looks.at(-1) ?? [])
  const rated = ratesOf(listOf(...clients))
  const verdict = judgeHealth(priests.map((priest) => sightingOf(priest)))
  const use = new UseReading({ priests, verdict, team: null } as unknown as Follower, () => {})
  use.clients.answer = { ...listOf(), clients: rated }
  use.accounts.answer = { accounts: (accounts.at(-1) ?? []).map((each) => ({ ...each, changedAt: 1 })), changedAt: 1 }
  const { word, summary, items } = bannerOf(priests, verdict, [
    ...quotaRefusals(use.refused),
    ...slowedTeams(use.teams),
    ...slowDisks([life], OPENED),
  ])
  const hour = hourOf([life], OPENED)
  const marks = marksOf([life], { from: 0, to: OPENED }, furthestOf(priests)?.roll)
  const happenings = history.completedBy(marks.happenings, (decree) => sampleWith(decree, [life])?.to ?? null)
  return [
    `${word}: ${summary}`,
    ...items.map(({ text, runbook }) => `${text} ${runbook}`),
    ...happenings.map(({ text }) => text).reverse(),
    captionOf(priests),
    ...priests.map(stateOf),
    flooderOf(rated)?.text,
    causeAt(hour, hour.times.length - 1, false)?.text,
  ].join(' | ')
}

test.each<[string, Scene, says: RegExp, never: RegExp]>([
  ['all is well', {}, /^Healthy: .*Alpha presides.*presides.*follower/, /warning|legislator|absent|load/],
  ['the URL has ended', { looks: [REFUSING] }, /^Access refused.*account url.*refuses this secret/, OUTAGE],
  ['it ends while the page is open', { looks: [WELL, REFUSING] }, /^Access refused/, OUTAGE],
  ['it has ended, and one priest is silent', { looks: [REFUSING.with(0, silent('alpha'))] }, /^Access refused/, OUTAGE],
  [
    'a cut-off priest still accepts it',
    { looks: [WELL, [...ALONE.slice(0, 1), ...REFUSING.slice(1)]] },
    /^Access refused.*from most priests/,
    OUTAGE,
  ],
  ['its first answers come late', { looks: [UNSEEN, WELL] }, /reaches the priests now/, /again/],
  ['one priest refuses it', { looks: [[...WELL.slice(0, 2), ...REFUSING.slice(2)]] }, /gamma runs, but/, OUTAGE],
  ['the page loses its connection', { looks: [WELL, UNSEEN] }, /^No answer.*parliament health/, OUTAGE],
  ['it gets it back', { looks: [WELL, UNSEEN, WELL] }, /^Healthy.*no status.*reaches the priests now/, OUTAGE],
  ['only the page misses a priest', { looks: [WELL, HIDDEN] }, /up, out of sight/, OUTAGE],
  ['a learner is silent', { looks: [WELL, [...WELL, silent('delta')]] }, /^Healthy.*no answer/, OUTAGE],
  ['a priest dies', { looks: [WELL, DEAD] }, /^Degraded.*#a-priest-is-down.*Gamma is absent/, /back|form a majority/],
  ['a new president has not missed it yet', { looks: [DEAD, HIDDEN] }, /Gamma is absent/, /back/],
  ['it returns', { looks: [DEAD, WELL] }, /^Healthy.*Gamma is absent.*Gamma is back/, /legislator|the roll/],
  ['it has returned earlier', { life: lifeWith(33_000) }, /Gamma is absent.*Gamma is back/, /legislator|the roll/],
  ['it is replaced', { looks: [DEAD, REPLACED] }, /^Healthy.*Gamma was removed.*Delta has become/, /back/],
  [
    'it was replaced earlier',
    { looks: [REPLACED], life: lifeWith(33_000) },
    /absent.*Gamma was removed.*Delta has/,
    /back|Beta has/,
  ],
  [
    'it had returned before that',
    { looks: [REPLACED], life: lifeWith(20_000) },
    /Gamma is back.*Gamma was removed/,
    /Beta has/,
  ],
  [
    'that was before all samples',
    { looks: [REPLACED], life: lifeWith(null, (step) => ({ decree: 900 + 5 * step })) },
    /^Healthy/,
    /legislator|the roll/,
  ],
  [
    'it was removed, and later got a seat again',
    { looks: [RESEATED], life: lifeWith(33_000) },
    /Gamma is absent.*Gamma has become/,
    /back/,
  ],
  [
    'the priests elect',
    { looks: [WELL, answering(LEADERLESS)] },
    /^Unavailable.*election begins.*hears no president/,
    /form a majority/,
  ],
  ['two priests die', { looks: [WELL, ALONE] }, /^No majority.*form a majority/, /follower/],
  ['they return', { looks: [ALONE, WELL] }, /^Healthy.*there again/, /no status/],
  [
    'god has killed all',
    { looks: [NAMES.map((name) => silent(name, { trouble: 'killed' }))] },
    /^Unavailable.*killed/,
    /Either/,
  ],
  [
    'god has killed one of two, and the other is silent',
    { looks: [[silent('alpha'), silent('beta', { trouble: 'killed' })]] },
    /^Unavailable.*killed/,
    /Either/,
  ],
  ['a quota is full', { looks: [quota(100)] }, /^Healthy, with.*116% full \S+#a-full-prefix/, /may now/],
  [
    'it is raised and removed',
    { looks: [quota(100), quota(200), quota(null)] },
    /take 200 B.*no quota/,
    /full|The store/,
  ],
  ['an account comes and goes', { accounts: [[], [BILLING], []] }, /billing was added.*billing was removed/, /limit/],
  [
    'its limit is lifted',
    { accounts: [[BILLING], [{ ...BILLING, rate: null }]] },
    /now has no rate limit/,
    /added|rights/,
  ],
  ['it gets other rights', { accounts: [[BILLING], [{ ...BILLING, read: [''] }]] }, /other rights/, /limit/],
  [
    'it is rotated',
    { accounts: [[BILLING], [{ ...BILLING, isRotating: true }], [BILLING]] },
    /second secret.*only its new/,
    /rights/,
  ],
  ['it was changed earlier', { accounts: [[{ ...BILLING, changedAt: 20 }]] }, /settings, with a limit of 40/, /slowed/],
  ['a team sees its new limit', { looks: [asTeam(40), asTeam(7)] }, /now has a limit of 7/, /added/],
  [
    'a team may read a prefix with an old quota',
    { looks: [quota(null, reading(['cfg/'])), quota(200, reading(['billing/']))] },
    /other rights/,
    /may now/,
  ],
  [
    'a team that read all keys may read none',
    { looks: [quota(200, reading([''])), quota(null, reading([]))] },
    /other rights/,
    /no quota/,
  ],
  [
    'an entry of the rights file loses a prefix',
    { looks: [quota(200, reading(['billing/'], false)), quota(null, reading(['cfg/'], false))] },
    /^Healthy/,
    /no quota/,
  ],
  [
    'a team sees its new quota',
    { looks: [quota(100, reading([''])), quota(200, reading(['']))] },
    /take 200 B/,
    /rights/,
  ],
  [
    'the limit refuses writes',
    { accounts: [[BILLING]], clients: [clientOf({ limited: 9 })] },
    /slowed.*#a-team-is-limited/,
    /load/,
  ],
  ['only the store does', { accounts: [[BILLING]], clients: [clientOf({ refusals: 9 })] }, /^Healthy: /, /slowed/],
  [
    'a limit that refused writes has just been lifted',
    { accounts: [[{ ...BILLING, rate: null }]], clients: [clientOf({ limited: 9 })] },
    /^Healthy: /,
    /slowed/,
  ],
  [
    'one client floods',
    { clients: [clientOf({ reads: 1e3 }), clientOf({ writes: 9e3 })] },
    /90% of the load/,
    /warning/,
  ],
  ['two are equally busy', { clients: [clientOf({ reads: 9e3 }), clientOf({ writes: 9e3 })] }, /^Healthy: /, /load/],
  ['a disk is slow', { life: lifeWith(null, () => ({ syncUs: 4e5 })) }, /alpha.* 400 ms.*#a-slow-or-hung-disk/, OUTAGE],
  ['one sync was', { life: lifeWith(null, (step) => ({ syncUs: step === 11 ? 4e6 : 900 })) }, /^Healthy: /, /disk/],
  [
    'few refusals have followed many, and then none',
    {
      life: lifeWith(null, (step) => (step < 11 ? { refusals: 12 - step, cause: step < 9 ? 'limits' : 'store' } : {})),
    },
    /earlier mostly limits$/,
    /store/,
  ],
  [
    'refusals have another cause now',
    { life: lifeWith(null, (step) => ({ refusals: 12 - step, cause: step < 9 ? 'limits' : 'store' })) },
    /mostly store$/,
    /earlier/,
  ],
  [
    'a quota refuses large writes before it is full',
    { looks: [quota(120)], accounts: [[BILLING]], clients: [clientOf(REFUSED)] },
    /team billing are being refused.*quota of "billing\/" \S+#a-full-prefix.*200 KiB of refused writes/,
    /slowed/,
  ],
  [
    'it refuses those of the main secret',
    { looks: [quota(120)], clients: [clientOf(REFUSED, { entry: null, isAccount: undefined, lastKey: 'billing/a' })] },
    /writes are being refused.*billing/,
    /team/,
  ],
  [
    'a quota is nearly full, but writes are refused for lack of a majority',
    {
      looks: [answering({ ...LEADERLESS, store: storeOf(quota(120)) }, ['beta', 'gamma'])],
      accounts: [[BILLING]],
      clients: [clientOf(REFUSED)],
    },
    /^No majority/,
    /being refused/,
  ],
  ...Object.entries({
    'only the rate limit refuses': { ...REFUSED, limited: REFUSED.refusals },
    'only reads are refused': { writes: 9, reads: 9, refusals: 9 },
    'writes are under way': { writes: 9, passed: 0 },
  }).map(([what, counts]): [string, Scene, RegExp, RegExp] => [
    `a quota is nearly full, and ${what}`,
    { looks: [quota(120)], accounts: [[BILLING]], clients: [clientOf(counts)] },
    /% full/,
    /being refused/,
  ]),
  ['two of three are left', { looks: [DEAD] }, /^Degraded.*one more legislator/, /No majority/],
  ['the third is only hidden', { looks: [HIDDEN] }, /out of sight/, /one more/],
  [
    'four of five are left',
    { looks: [answering({}, ['gamma'], [...NAMES, 'delta', 'epsilon'])] },
    /^Degraded/,
    /one more/,
  ],
])('%s', (_, scene, says, never) => {
  const sentences = sentencesOf(scene)
  expect(sentences).toMatch(says)
  expect(sentences).not.toMatch(never)
})

test('refusals without a tight quota may be those of an election, which no program notices', () => {
  expect(refusalText({ name: 'shop', clients: [], quota: undefined })).toMatch(/shop.*election.*repeat/)
})

test('the reason for an absence completes its event, and only another reason makes a new one', () => {
  const history = new PageHistory()
  const gammaIs = (trouble: LivePriest['trouble']) => WELL.with(2, silent('gamma', { trouble }))
  const election = wholeParliament(answering(LEADERLESS, ['gamma']))
  for (const [at, priests] of [WELL, election, gammaIs('frozen'), gammaIs('ended'), election].entries())
    history.add(at, priests)
  expect(history.happenings.filter(({ kind }) => kind === 'absence')).toMatchObject([
    { at: 3, text: 'Gamma is absent: ended.' },
    { at: 1, text: 'Gamma is absent: frozen.' },
  ])
})
