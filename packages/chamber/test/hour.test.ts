import { encodeSamples, type PriestSamples, SAMPLE_MS, type Sample, type View } from '@paxon/wire'
import { hourOf, type Life, lifeOf } from '../src/live/hour.ts'
import { marksOf } from '../src/live/hour-marks.ts'
import { HourReading } from '../src/live/hour-reading.ts'
import type { LivePriest } from '../src/live/live-scene.ts'
import { clockText } from '../src/live/value-texts.ts'

const END = 60_000
const QUIET = { decree: 0, decrees: 0, writes: 0, reads: 0, refusals: 0, cause: '', syncUs: 0, rss: 1, usedBytes: null }

/** Samples without a gap. @param counts of the sample that ends then */
function samples(from: number, to: number, counts: (to: number) => Partial<Sample> = () => ({})): Sample[] {
  const ends = Array.from({ length: (to - from) / SAMPLE_MS }, (_, step) => from + (step + 1) * SAMPLE_MS)
  return ends.map((end) => ({ ...QUIET, from: end - SAMPLE_MS, to: end, ...counts(end) }))
}

const life = (priest: string, all: Sample[], ...views: View[]): Life => ({ priest, life: '', samples: all, views })
const view = (at: number, ballot: View['ballot'], ...absent: string[]): View => ({ at, ballot, absent })
const tenASecond = (to: number) => ({ decree: 1_000 + to / 100, decrees: 50, writes: 50 })

describe('the curves', () => {
  test('of priests whose clocks differ by days are at the same place', () => {
    const told = (clock: number): PriestSamples => ({
      life: '',
      now: clock + END,
      samples: samples(clock, clock + END, (to) => ({ reads: to === clock + 20_000 ? 500 : 0 })),
      views: [],
    })
    const { priests } = hourOf([lifeOf('alpha', told(7), END), lifeOf('beta', told(9e8), END)], END)
    expect(priests.get('alpha')?.reads).toEqual([0, 0, 0, 100, ...Array(8).fill(0)])
    expect(priests.get('beta')).toEqual(priests.get('alpha'))
  })

  test('count a write once, although each priest samples it at another moment and one catches up late', () => {
    const late = samples(0, END, (to) => (to < 40_000 ? { decree: 100 } : tenASecond(to))).map((sample) =>
      sample.to === 40_000 ? { ...sample, decrees: 1_300, writes: 1_300 } : sample,
    )
    const lives = [
      life('alpha', samples(0, END, tenASecond)),
      life('beta', samples(-2_000, END + 3_000, tenASecond)),
      life('gamma', late),
    ]
    expect(hourOf(lives, END, END).writes).toEqual(Array(12).fill(10))
  })

  test('have no burst where a new priest copies all writes, and the change of the roll takes many decrees', () => {
    const old = (to: number) => ({
      decree: to / 100 + (to < END ? 0 : 1_000),
      decrees: to < END ? 50 : 1_050,
      writes: 50,
    })
    const joined = samples(END - SAMPLE_MS, END, () => ({ decree: 1_600, decrees: 1_600, writes: 600 }))
    expect(hourOf([life('alpha', samples(0, END, old)), life('delta', joined)], END).writes).toEqual(Array(12).fill(10))
  })

  test('have a gap where a priest was stopped, and a gap in the writes only where all were', () => {
    const lives = [
      life('alpha', samples(0, 20_000, tenASecond)),
      life('alpha', samples(40_000, END, tenASecond)),
      life('beta', samples(0, 30_000, tenASecond)),
    ]
    const { writes, priests } = hourOf(lives, END)
    expect(priests.get('alpha')?.rss).toEqual([1, 1, 1, 1, null, null, null, null, 1, 1, 1, 1])
    expect(writes).toEqual([10, 10, 10, 10, 10, 10, null, null, 10, 10, 10, 10])
  })

  test('are of an hour at most, and begin with the first sample', () => {
    const stepsSince = (from: number) => hourOf([life('alpha', samples(from, 9e6))], 9e6).times.length
    expect([0, 8.4e6, 8.99e6].map(stepsSince)).toEqual([720, 120, 12])
    expect(clockText(Date.parse('2027-03-04T05:06:07.900Z'))).toBe('05:06:07')
  })
})

describe('the marks', () => {
  const marks = (...lives: Life[]) => marksOf(lives, { from: 0, to: END })
  const whole = samples(0, END)

  test('follow the president, and not a priest that is cut off or that has just started', () => {
    const { elections, absences, vacancies } = marks(
      life('alpha', whole, view(0, [4, 'alpha']), view(10_000, null, 'beta', 'gamma')),
      life('beta', whole, view(0, [4, 'alpha']), view(10_000, null, 'alpha'), view(11_000, [5, 'beta'], 'alpha')),
      life('gamma', samples(30_000, END), view(30_000, null, 'alpha', 'beta'), view(32_000, [5, 'beta'])),
    )
    expect(elections).toMatchObject([{ at: 11_000, ballot: { round: 5 } }])
    expect(vacancies).toEqual([{ from: 10_000, to: 11_000 }])
    expect([...absences]).toEqual([['alpha', [{ from: 10_000, to: END }]]])
  })

  test('have no election, absence or vacancy where the only witness has started', () => {
    const { happenings, vacancies } = marks(
      life('beta', whole, view(0, null, 'alpha', 'gamma'), view(300, [4, 'alpha'])),
    )
    expect([happenings, vacancies]).toEqual([[], []])
  })

  test('do not begin an absence at the moment in which a priest that starts has missed the others', () => {
    const views = [view(0, null, 'alpha'), view(300, [4, 'alpha']), view(2_000, [4, 'alpha'], 'gamma', 'alpha')]
    expect(marks(life('beta', whole, ...views)).absences.get('alpha')).toEqual([{ from: 2_000, to: END }])
  })

  test('do not call a priest back that has come late to the founding', () => {
    expect(marks(life('beta', whole, view(0, null, 'gamma'), view(2_000, [1, 'alpha']))).happenings).toEqual([])
  })

  test('do not call a frozen priest back because a new president has not missed it yet', () => {
    const views = [view(0, [4, 'alpha']), view(5_000, [4, 'alpha'], 'gamma'), view(20_000, [5, 'beta'])]
    const { happenings } = marks(life('beta', whole, ...views, view(21_200, [5, 'beta'], 'gamma')))
    expect(happenings.map(({ at, kind }) => `${at} ${kind}`)).toEqual(['20000 election', '5000 absence'])
  })
})

test('only priests that answer are asked, none by a team, and what a priest has told outlasts its restart', async () => {
  const priest = (name: string, status: object, silence: string | null = null) =>
    ({ name, status, silence, ledger: [] }) as unknown as LivePriest
  let life = 'first'
  const askSamples = jest.fn(async () => encodeSamples({ life, now: END, samples: samples(0, END), views: [] }))
  const priests = [priest('alpha', {}), priest('gamma', {}, 'no answer'), priest('delta', { entry: 'billing' })]
  const reading = new HourReading({ priests, askSamples }, () => {})
  const livesAfter = async (next: string) => {
    life = next
    reading.told &&= { ...reading.told, end: 0 }
    await reading.refresh()
    return reading.told?.lives.map((one) => one.life)
  }
  expect(await livesAfter('first')).toEqual(['first'])
  expect(await livesAfter('first')).toEqual(['first'])
  expect(await livesAfter('second')).toEqual(['first', 'second'])
  expect(askSamples.mock.calls).toEqual(Array(3).fill(['alpha']))
})
