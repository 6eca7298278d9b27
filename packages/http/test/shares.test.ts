import { ManualClock } from '@paxon/messenger'
import { HTTP_LIMITS, SHARE_BYTES } from '../src/limits.ts'
import { Shares } from '../src/shares.ts'

/** Asks for pages of this size at once. @returns when each has begun, in ms */
async function beginnings(count: number, pageBytes: number): Promise<number[]> {
  const clock = new ManualClock()
  const shares = new Shares({ clock, applied: () => 0 }, HTTP_LIMITS)
  const begun: number[] = []
  for (let i = 0; i < count; i++) {
    let written = 0
    const { signal } = new AbortController()
    const step = { program: 'p', bytes: 'page', deadlineMs: undefined, atLeast: undefined } as const
    void shares.run({ ...step, signal: () => signal, writtenBytes: () => written }, async () => {
      begun.push(clock.now())
      written = pageBytes
    })
  }
  while (begun.length < count) {
    await new Promise(setImmediate)
    clock.advance(1)
  }
  return begun
}

test('after a large page, the small requests of others get a moment before the next one', async () => {
  expect(await beginnings(5, SHARE_BYTES / 4)).toEqual([0, 0, 0, 3, 6])
})

test('small pages follow each other at once', async () => {
  expect(await beginnings(5, 1_000)).toEqual([0, 0, 0, 0, 0])
})
