import type { CitizenOptions } from '@paxon/citizen'
import { MemoryNetwork } from '@paxon/messenger'
import { badDay, SHORT_HISTORY } from '../../../../testing/citizen/bad-day.ts'

/** One bad day for many programs at once, since its outages take most of the time of a test. */

/** The moments of the day in their order, with what leads to each. */
const MOMENTS = {
  'what programs call has been down for 30 s': (day: Day) => day.pass(30_000),
  'what programs call is back': (day: Day) => {
    day.outside.isUp = true
    return day.pass(3_000)
  },
  // A story must let no time pass here, so that the calls which others begin are under way at the loss.
  'the majority is about to be lost': () => {},
  'the majority is lost': async ({ pass, island }: Day) => {
    await pass(200)
    for (const host of [island.president, island.follower]) host.kill()
  },
  'the majority has been lost for 15 s': (day: Day) => day.pass(15_000),
  'the majority is back': async ({ pass, island }: Day) => {
    await pass(15_000)
    for (const host of island.names.map((name) => island.host(name))) if (!host.isUp) void host.start(SHORT_HISTORY)
    await pass(20_000)
  },
  'a deploy begins': () => {},
  'the deploy is over': (day: Day) => day.pass(15_000),
  'programs are cut off': ({ island: { hub, names } }: Day) => {
    for (const name of names) {
      hub.cut('programs', name)
      hub.reset('programs', name)
    }
  },
  'programs are back, and the history has moved on': async ({ island, moveHistoryOn, pass }: Day) => {
    await moveHistoryOn()
    for (const name of island.names) island.hub.mend('programs', name)
    await pass(15_000)
  },
}

export type Day = Awaited<ReturnType<typeof dawn>>
/** A test that yields the moment at which it wants to go on. */
export type Story = AsyncGenerator<keyof typeof MOMENTS, void>

async function dawn() {
  const day = await badDay()
  const network = new MemoryNetwork(day.island.hub, 'programs')
  const connect = (options?: Partial<CitizenOptions>) => day.connect({ network, ...options })
  const down = new Error('it is down')
  const outside = {
    isUp: false,
    /** Stands for a database or a mail server. */
    call: (): Promise<unknown> => day.pause(10).then(() => outside.isUp || Promise.reject(down)),
  }

  /** Starts a recipe, which is given a client, or a program, which makes its own. Only `shop` is never cut off. */
  function start(code: string, names: object = {}) {
    let citizen = connect()
    function Citizen(_url: string, options: Partial<CitizenOptions>) {
      citizen = connect(options)
      return citizen
    }
    Citizen.connect = async () => citizen
    const instance = day.start(`{\n${code}\n}`, { Citizen, process: { argv: [] }, ...names }, citizen)
    return { ...instance, citizen }
  }
  return { ...day, connect, start, outside }
}

/**
 * Lets the day pass before the tests of a file.
 * @param warnings the codes with which Node is to warn on that day
 * @returns a function that adds a test. One that fails leaves the day, and the others go on.
 */
export function sharedDay(...warnings: string[]) {
  const stories = new Map<string, (day: Day) => Story>()
  const endings = new Map<string, Promise<unknown>>()
  const warned = new Set<unknown>()

  beforeAll(async () => {
    const spy = jest.spyOn(process, 'emitWarning').mockImplementation((_, how) => void warned.add(how?.code))
    const day = await dawn()
    const running = [...stories].map(([name, tell]) => ({ name, story: tell(day), awaited: 'dawn' }))
    for (const [moment, leadTo] of Object.entries({ dawn() {}, ...MOMENTS })) {
      await leadTo(day)
      for (const each of running.filter(({ awaited }) => awaited === moment)) {
        const step = each.story.next()
        endings.set(each.name, step)
        each.awaited = (await step.catch(() => null))?.value ?? 'nothing'
      }
    }
    spy.mockRestore()
  }, 300_000)

  test('Node warns of the troubles, and of nothing else', () => expect(warned).toEqual(new Set(warnings)))

  return (name: string, tell: (day: Day) => Story) => {
    stories.set(name, tell)
    test(name, async () => expect(await endings.get(name)).toEqual({ done: true }))
  }
}
