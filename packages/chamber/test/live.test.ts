import type { PriestStatus } from '@paxon/citizen'
import { nameOf } from '@paxon/synod'
import { changesText } from '../src/live/follower.js'
import { type LivePriest, liveScene, presidentOf } from '../src/live/scene.js'

const STATUS: PriestStatus = {
  name: 'alpha',
  incarnation: 1,
  url: 'ws://127.0.0.1:4701',
  present: true,
  role: 'legislator',
  state: 'legislator',
  why: null,
  president: 'beta',
  ballot: [3, 'beta'],
  passed: 7,
  applied: 7,
  law: null,
  lag: 0,
  ledgerBytes: 0,
  rss: 0,
  pid: 1,
} as PriestStatus

const priest = (name: string, status: Partial<PriestStatus> = {}, silence: string | null = null): LivePriest => ({
  name,
  status: { ...STATUS, ...status, name } as PriestStatus,
  silence,
  ledger: [],
})

test('the president is the priest that says so of itself and answers', () => {
  const scene = liveScene([priest('alpha'), priest('beta'), priest('gamma')])
  expect(scene.priests.map(({ role }) => role)).toEqual(['none', 'presides', 'none'])
  const dead = [priest('alpha'), priest('beta', {}, 'no answer'), priest('gamma')]
  expect(presidentOf(dead)).toBeNull()
  expect(liveScene(dead).priests.map(({ isPresent }) => isPresent)).toEqual([true, false, true])
})

test('of two that think they preside, the one with the higher ballot is named', () => {
  const old = priest('beta')
  const next = priest('gamma', { president: 'gamma', ballot: [4, 'gamma'] })
  expect(presidentOf([old, next])?.name).toBe('gamma')
})

test('the middle shows the last decree that a majority has, and who has it', () => {
  const { ballots } = liveScene([priest('alpha', { passed: 9 }), priest('beta'), priest('gamma', { passed: 2 })])
  expect([...ballots.keys()]).toEqual([7])
  expect([...(ballots.get(7)?.[0]?.voters ?? [])]).toEqual(['alpha', 'beta'])
})

test('priests without a seat are drawn, and count for no majority', () => {
  const seatsOf = (...names: string[]) => names.map((name) => ({ name: nameOf(name), present: true }))
  const removed = ['alpha', 'gamma'].map((name) =>
    priest(name, { passed: 2, applied: 2, seats: seatsOf('alpha', 'gamma') }, 'gone'),
  )
  const scene = liveScene([...removed, priest('beta', { seats: seatsOf('beta') }), priest('delta')])
  expect(scene.priests).toHaveLength(4)
  expect([...(scene.ballots.get(7)?.[0]?.voters ?? [])]).toEqual(['beta'])
})

test('a priest that has lost its ledger once has the name that logs give it', () => {
  const again = priest('beta', { incarnation: 2, president: 'beta', ballot: [5, 'beta.2'] })
  expect(liveScene([again]).priests[0]).toMatchObject({ name: 'beta.2', role: 'presides' })
})

test('nothing is known of a priest that never answered', () => {
  const scene = liveScene([{ name: 'alpha', status: null, silence: null, ledger: [] }])
  expect(scene.priests[0]).toMatchObject({ name: 'alpha', isPresent: false, promised: null })
  expect(scene.ballots.size).toBe(0)
})

test('a decree’s text stays short, however much it has changed', () => {
  const change = (key: string, value: string | null) => ({ key, value, version: 1 })
  expect(changesText([change('a', 'b'), change('c', null)])).toBe('a = b, c deleted')
  expect(changesText([change('a', 'x'.repeat(1e6))]).length).toBeLessThanOrEqual(160)
  expect(changesText(Array.from({ length: 1_000 }, () => change('key', 'value'))).length).toBeLessThanOrEqual(160)
})
