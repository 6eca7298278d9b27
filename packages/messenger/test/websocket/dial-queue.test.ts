import { DIALS_AT_ONCE, queueDial } from '../../src/websocket/dial-queue.ts'

test('dials to a silent host do not hold up those to another, which begin one at a time', () => {
  const begun: string[] = []
  const dial = (url: string) => {
    const begin = () => {
      begun.push(url)
      return () => {}
    }
    return queueDial(url, begin, () => {})
  }
  const silent = Array.from({ length: DIALS_AT_ONCE + 5 }, () => dial('silent'))
  expect(begun.splice(0)).toHaveLength(DIALS_AT_ONCE)
  for (const end of [dial('well'), dial('well'), dial('well')]) {
    expect(begun.splice(0)).toEqual(['well'])
    end()
  }
  expect(begun).toEqual([])
  // A dial that is cancelled makes room for the next one, or never begins.
  silent.pop()?.()
  for (const end of silent.splice(0, 5)) end()
  expect(begun).toHaveLength(4)
  for (const end of silent) end()
})
