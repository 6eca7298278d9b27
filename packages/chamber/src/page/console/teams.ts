import {
  type ClientCounts,
  fullestPrefixes,
  isFilledByLocks,
  type RecordBudget,
  STORE_WARN_PERCENT,
  sizeText,
} from '@paxon/wire'
import { hasLimit, isTight, type Quota, type TeamUse } from '../../live/account-use.ts'
import type { Follower } from '../../live/follower.ts'
import { storeOf } from '../../live/history.ts'
import { type RefusedTeam, refusalText } from '../../live/refused-writes.ts'
import { operates } from '../../live/team.ts'
import { countText, oneLine } from '../../live/value-texts.ts'
import { asSentence } from '../../scene/explain.ts'
import { byId, type Child, html, patch, remark } from '../elements.ts'
import { link } from './route.ts'

// The overview's panel of team usage and limits, and the rate cells shared by the account and client tables.

export const RATES = ['reads/s', 'writes/s', 'refused/s', 'written/s']

export const rateCells = (rates: ClientCounts): Child[] => [
  html('span', { title: `${sizeText(rates.sentBytes)} a second` }, countText(rates.reads)),
  countText(rates.passed),
  html('span', { class: rates.refusals > 0 ? 'bad' : null }, countText(rates.refusals)),
  sizeText(rates.passedBytes),
]

export const warning = (text: string): HTMLElement => html('b', { class: 'sign warn' }, text)

function bar(name: Child, text: string, share: number, isTight: boolean): HTMLElement {
  const meter = html('progress', { value: share, 'aria-hidden': true })
  return html('div', { class: 'bar' }, html('span', {}, name), isTight ? warning(text) : html('span', {}, text), meter)
}

export function quotaBar(quota: Quota): HTMLElement {
  const { prefix, usedPercent, limitBytes } = quota
  const isOfLocks = isFilledByLocks(quota)
  const name = link({ view: isOfLocks ? 'locks' : 'keys', prefix }, oneLine(prefix))
  const text = `${isOfLocks ? 'locks take ' : ''}${usedPercent}% of its quota of ${sizeText(limitBytes)}`
  return bar(name, text, usedPercent / 100, isTight(quota))
}

export function recordsBar({ of, usedBytes, limitBytes, usedPercent }: RecordBudget): HTMLElement {
  const text = `${sizeText(usedBytes)} of ${sizeText(limitBytes)}; the busiest caller has ${usedPercent}% of its share`
  return bar(`Idempotency keys of ${of}`, text, usedPercent / 100, usedPercent >= STORE_WARN_PERCENT)
}

function limitBars({ account, rates, isSlowed }: TeamUse): Child[] {
  const limits = [
    ['Writes a second', countText, rates.passed, account.rate],
    ['Bytes a second', sizeText, rates.passedBytes, account.bandwidth],
  ] as const
  return limits.flatMap(([name, text, passed, limit]) => {
    if (limit === null) return []
    const share = passed / limit
    return bar(
      name,
      `${text(passed)} (the limit is ${text(limit)})`,
      share,
      isSlowed && 100 * share >= STORE_WARN_PERCENT,
    )
  })
}

/** The most accounts named in one sentence. */
const TEAMS_SHOWN = 12

const SLOWED = 'After a short burst, writes beyond the limit wait, and fail at their deadline.'
const FULL =
  'A write or a lock is refused if it does not fit into the rest of a quota. The team can delete keys or free locks, or an operator can raise the quota.'

/**
 * Renders the panel of rate limits and quotas. For an operator, it lists the accounts that have reached theirs,
 * next to the charts. Otherwise it shows the user's own, at the top.
 */
export function showTeams(
  { team: viewer, priests }: Follower,
  teams: readonly TeamUse[],
  refused: readonly RefusedTeam[],
): void {
  const team = operates(viewer) ? null : viewer
  const [panel, next] = [byId('teams'), byId(team === null ? 'busiest' : 'hour')]
  if (panel.nextElementSibling !== next) next.before(panel)
  const all = fullestPrefixes(storeOf(priests))
  const contents = [
    ...refused.map((one) => remark(warning(`${asSentence(refusalText(one))}.`))),
    ...(team === null ? tightTeams(teams, all) : ownTeam(teams[0], teams[0]?.quotas ?? all)),
  ]
  panel.hidden = contents.length === 0
  patch(panel, html('h2', {}, team === null ? 'Limits of teams' : `Your team, ${team.name}`), ...contents)
}

const ownTeam = (use: TeamUse | undefined, quotas: readonly Quota[]): Child[] => [
  ...(quotas.length > 0
    ? quotas.map(quotaBar)
    : [remark('No quota is set on a prefix that your team may read and write.')]),
  quotas.some(isTight) ? remark(FULL) : '',
  ...(use === undefined ? [] : hasLimit(use.account) ? limitBars(use) : [remark('Your team has no rate limit.')]),
  use?.isSlowed ? remark(warning('Your team is being slowed.'), ` ${SLOWED}`) : '',
]

function tightTeams(teams: readonly TeamUse[], all: readonly Quota[]): Child[] {
  const names = (some: readonly TeamUse[]) => [
    ...some
      .slice(0, TEAMS_SHOWN)
      .flatMap(({ account: { name } }, at) => [at === 0 ? '' : ', ', link({ view: 'clients', team: name }, name)]),
    some.length > TEAMS_SHOWN ? ` and ${countText(some.length - TEAMS_SHOWN)} more` : '',
  ]
  const slowed = teams.filter(({ isSlowed }) => isSlowed)
  const others = teams.filter(({ account, isSlowed }) => hasLimit(account) && !isSlowed)
  return [
    ...slowed.flatMap((use) => [html('p', {}, ...names([use]), ' ', warning('is being slowed')), ...limitBars(use)]),
    ...all.filter(isTight).flatMap((quota) => {
      const writers = teams.filter(({ quotas }) => quotas.some(({ prefix }) => prefix === quota.prefix))
      return [quotaBar(quota), writers.length > 0 ? remark('Accounts that may write there: ', ...names(writers)) : '']
    }),
    ...(all.some(isTight) ? [remark(FULL)] : []),
    ...(others.length > 0 ? [remark('Accounts with a rate limit: ', ...names(others))] : []),
  ]
}
