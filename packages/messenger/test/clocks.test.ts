import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import * as fc from 'fast-check'
import { inTime } from '../../../testing/messenger/port.ts'
import { limitExchange, ManualClock, systemClock } from '../src/index.ts'
import { realTime } from '../src/real-time.ts'

describe('the system clock', () => {
  const fired = (ms: number) =>
    inTime(
      `a timer of ${ms} ms`,
      new Promise<number>((resolve) => systemClock.after(ms, () => resolve(systemClock.now()))),
    )

  test('never calls back too early, although setTimeout may', async () => {
    const timers = Array.from({ length: 200 }, (_, n) => {
      const ms = (n % 20) + n / 200
      const due = systemClock.now() + ms
      return fired(ms).then((at) => at - due)
    })
    expect(Math.min(...(await Promise.all(timers)))).toBeGreaterThanOrEqual(0)
  })

  test('a delay of more than 24 days does not fire at once, as it does with setTimeout', async () => {
    let called = false
    const takeBack = systemClock.after(2 ** 31, () => {
      called = true
    })
    await fired(10)
    takeBack()
    expect(called).toBe(false)
  })

  test('a time that is already over gives setTimeout no negative delay, of which Node warns', async () => {
    const setTimer = jest.spyOn(realTime(), 'setTimeout')
    const called = new Promise<void>((resolve) => systemClock.after(-0.5, resolve))
    const delays = setTimer.mock.calls.map(([, ms]) => ms)
    setTimer.mockRestore()
    expect(delays).toEqual([0])
    await called
  })

  test('a cancelled timer does not fire', async () => {
    let called = false
    systemClock.after(1, () => {
      called = true
    })()
    await fired(5)
    expect(called).toBe(false)
  })

  test('what arrives before a timer is due is read first, however busy the program was', async () => {
    const server = createServer().listen(0, '127.0.0.1')
    await inTime('listening', once(server, 'listening'))
    const near = connect((server.address() as AddressInfo).port, '127.0.0.1')
    const [far] = await inTime('a connection', once(server, 'connection'))
    const order: string[] = []
    near.on('data', () => order.push('read'))
    far.write('x')
    const timer = fired(5).then(() => order.push('fired'))
    const end = systemClock.now() + 20
    while (systemClock.now() < end);
    await timer
    near.destroy()
    far.destroy()
    server.close()
    expect(order).toEqual(['read', 'fired'])
  })
})

test('an exchange gets exactly its time from a program that is not busy', () => {
  const clock = new ManualClock()
  const late: number[] = []
  limitExchange(clock, 400, () => late.push(clock.now()))
  clock.advance(1_000)
  expect(late).toEqual([400])
})

describe('the manual clock', () => {
  test('timers fire in the order of their times, then in the order they were set, each at its own time', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(20)), (delays) => {
        const clock = new ManualClock()
        const fired: [number, number][] = []
        for (const [n, ms] of delays.entries()) clock.after(ms, () => fired.push([clock.now(), n]))
        clock.advance(20)
        expect(fired).toEqual(delays.map((ms, n) => [ms, n]).sort(([a = 0], [b = 0]) => a - b))
        expect([clock.now(), clock.pending]).toEqual([20, 0])
      }),
    )
  })

  test('a timer that is set while the clock moves fires on the way', () => {
    const clock = new ManualClock()
    const at: number[] = []
    const beat = () => {
      at.push(clock.now())
      clock.after(10, beat)
    }
    clock.after(10, beat)
    clock.advance(35)
    expect(at).toEqual([10, 20, 30])
    clock.advance(5)
    expect(at).toEqual([10, 20, 30, 40])
    expect(clock.now()).toBe(40)
  })

  test('no timer fires before its time or after it was cancelled', () => {
    const clock = new ManualClock()
    const fired: string[] = []
    const takeBack = clock.after(5, () => fired.push('taken back'))
    clock.after(5, () => fired.push('kept'))
    clock.after(5, () => clock.after(0, () => fired.push('set then')))
    takeBack()
    takeBack()
    clock.advance(4.9)
    expect([fired, clock.pending]).toEqual([[], 2])
    clock.advance(0.1)
    expect(fired).toEqual(['kept', 'set then'])
  })
})
