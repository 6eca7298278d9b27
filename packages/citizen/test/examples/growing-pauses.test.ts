import { calmDay } from '../../../../testing/citizen/bad-day.ts'
import { moduleOf, textOf } from '../../../../testing/citizen/manual.ts'

/** The examples that repeat a program's work spare whatever makes it fail. */

/** Runs a program whose pauses take no time. @returns the first `count` of them, in seconds */
async function pausesOf(count: number, code: string, names: object): Promise<number[]> {
  const { island, start, pause } = await calmDay()
  const pauses: number[] = []
  const { stop } = start(code, { pause: (ms: number) => pause(1).then(() => pauses.push(ms / 1_000)), ...names })
  await island.until(() => pauses.length >= count)
  await stop()
  return pauses.slice(0, count)
}

test('partitions: the pause doubles up to a minute, and is reset by work that lasts or succeeds', async () => {
  let [runs, now] = [0, 0]
  const work = () => {
    if (++runs === 9) now += 60_000
    if (runs < 12 || runs > 13) throw new Error('the database is down')
  }
  const code = `${moduleOf('partitions/share')} await share(citizen, { me: 'ada', count: 1, work, signal: shutdown })`
  expect(await pausesOf(13, code, { work, performance: { now: () => now } })).toEqual([
    1, 2, 4, 8, 16, 32, 60, 60, 1, 2, 4, 1, 1,
  ])
})

test('schedule: the pause doubles up to 16 checks, and is back at one after a success', async () => {
  let runs = 0
  const writeReport = () => {
    if (++runs <= 5) throw new Error('the database is down')
  }
  const [, lines] = /^```js\n(const HOUR.*?)^```/ms.exec(textOf('examples/README.md')) ?? []
  const missed = `await citizen.put('jobs/report', new Date(Date.now() - 2 * 86_400_000).toISOString())\n`
  const pauses = await pausesOf(6, moduleOf('schedule/run-due') + missed + lines, { writeReport })
  expect(pauses.map((seconds) => seconds / 60)).toEqual([2, 4, 8, 16, 16, 1])
})
