import { randomSchedule } from './support/random-schedule.js'

/** SYNOD_SEED=seed SYNOD_SEEDS=1 replays one schedule, and SYNOD_SEEDS=5000 searches for more. */
const first = Number(process.env.SYNOD_SEED ?? 1)
const count = Number(process.env.SYNOD_SEEDS ?? 300)

test(`${count} random schedules from seed ${first} keep agreement and I1 to I7, forget nothing and make progress`, () => {
  const failures: string[] = []
  for (let seed = first; seed < first + count; seed++) {
    try {
      randomSchedule(seed)
    } catch (error) {
      failures.push(`seed ${seed}: ${error instanceof Error ? error.message : error}`)
    }
  }
  expect(failures).toEqual([])
}, 600_000)
