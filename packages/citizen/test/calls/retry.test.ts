import type { CitizenRequest, ErrorCode } from '@paxon/wire'
import {
  errorReply,
  FakeParliament,
  FakePriest,
  onePriest,
  type Script,
} from '../../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../../testing/citizen/world.ts'

const isOf = (type: CitizenRequest['type']) => (request: CitizenRequest) => request.type === type

/** The first request of a type meets `then`; everything else an honest priest. */
function once(type: CitizenRequest['type'], then: Script): Script {
  let isDone = false
  return (request, priest, connection) => {
    if (isDone || !isOf(type)(request)) return priest.answer(request)
    isDone = true
    return then(request, priest, connection)
  }
}

const idOf = (request: CitizenRequest): number => (request.type === 'hello' ? 0 : request.id)

const silent: Script = () => null
const reset: Script = (_, priest) => {
  priest.cut()
  return null
}
const executeAndReset: Script = (request, priest) => {
  priest.answer(request)
  priest.cut()
  return null
}
const executeInSilence: Script = (request, priest) => {
  priest.answer(request)
  return null
}
const garble: Script = (_, _priest, connection) => {
  connection.send([new Uint8Array([1, 2, 3])])
  return null
}

describe('one lost message, or a connection that breaks, does not leave a call without an answer', () => {
  const losses: [string, Script][] = [
    ['lost', silent],
    ['lost in a reset', reset],
    ['executed, its answer lost', executeInSilence],
    ['executed, its answer lost in a reset', executeAndReset],
    ['answered by garbage', garble],
  ]
  const types: CitizenRequest['type'][] = ['hello', 'session', 'petition', 'inquiry', 'status']
  const cases = types.flatMap((type) => losses.map(([what, script]) => [type, what, script] as const))

  test.each(cases)('a %s that is %s', async (type, _, script) => {
    const { world, parliament, citizen } = onePriest({ script: once(type, script) })
    await world.until(Promise.all([citizen.put('a', '1'), citizen.get('a'), citizen.status()]))
    expect(parliament.executed).toHaveLength(1)
    expect(world.now()).toBeLessThan(2_000)
    expect((await world.until(citizen.get('a'))).value).toBe('1')
  })

  test('a connection that carries nothing more without being closed is left', async () => {
    const { world, parliament, citizen } = onePriest()
    const beta = new FakePriest(world, 'beta', parliament)
    const two = world.citizen({ at: ['ws://alpha:4701', beta.url] })
    await world.until(two.put('a', '1'))
    world.hub.cut('alpha', 'citizen-2')
    expect((await world.until(two.put('a', '2'))).version).toBeGreaterThan(0)
    expect(world.now()).toBeLessThan(2_000)
    expect(beta.asked('petition')).toHaveLength(1)
    citizen.close()
  })
})

describe('a call that is sent again is executed once', () => {
  test('each attempt has the same session and seq, and gets the answer of the first execution', async () => {
    const { world, parliament, alpha, citizen } = onePriest({ script: once('petition', executeAndReset) })
    expect(await world.until(citizen.put('a', '1'))).toEqual({ decree: 2, version: 2 })
    expect(alpha.asked('petition').map(({ session, seq }) => [session, seq])).toEqual([
      [1, 1],
      [1, 1],
    ])
    expect(parliament.executed).toHaveLength(1)
  })

  test.each<ErrorCode>([
    'OUTCOME_UNKNOWN',
    'NO_PRESIDENT',
    'NO_MAJORITY',
    'OVERLOADED',
    'SESSION_FULL',
    'UNFOUNDED',
    'LEDGER_FAILED',
    'CLOSED',
  ])('after %s it is sent again after a pause', async (code) => {
    const { world, parliament, alpha, citizen } = onePriest({
      script: once('petition', (request) => errorReply(idOf(request), code)),
    })
    expect(await world.until(citizen.put('a', '1'))).toMatchObject({ decree: 2 })
    expect(alpha.asked('petition').map(({ seq }) => seq)).toEqual([1, 1])
    expect(world.now()).toBe(10)
    expect(parliament.executed).toHaveLength(1)
  })

  test('an answer to the first attempt is accepted after the second one was sent', async () => {
    const { world, alpha, citizen } = onePriest({
      script: (request, priest) => (isOf('petition')(request) ? null : priest.answer(request)),
    })
    const put = citizen.put('a', '1')
    await world.pass(1_600)
    const [first] = alpha.asked('petition')
    expect(alpha.asked('petition')).toHaveLength(2)
    if (first !== undefined) alpha.say(alpha.answer(first) ?? errorReply(first.id, 'BAD_REQUEST'))
    expect(await world.until(put)).toEqual({ decree: 2, version: 2 })
  })

  test('pauses double from 20 to 500 ms, half of each random; the timeout doubles when the parliament was too slow', async () => {
    const { world, alpha } = onePriest()
    const citizen = world.citizen({ at: alpha.url, chance: () => 0.5 })
    const sentAt: number[] = []
    alpha.script = (request) => {
      if (request.type !== 'inquiry') return alpha.answer(request)
      sentAt.push(world.now())
      return errorReply(request.id, 'NO_MAJORITY')
    }
    expect(await failure(world, citizen.get('a'))).toEqual({ code: 'NO_MAJORITY', outcome: 'none' })
    const pauses = sentAt.slice(1).map((time, i) => time - (sentAt[i] ?? 0))
    expect(pauses.slice(0, 7)).toEqual([15, 30, 60, 120, 240, 375, 375])
    const lefts = alpha.asked('inquiry').map(({ left }) => left)
    expect(lefts.slice(0, 4)).toEqual([1_000, 2_000, 4_000, 8_000])
    expect(Math.min(...lefts)).toBeGreaterThan(0)
  })

  test('the timeout also doubles if the president to which a write was forwarded gives up just before it ends', async () => {
    const { world, alpha, citizen } = onePriest({
      script: (request, priest) => (isOf('petition')(request) ? null : priest.answer(request)),
    })
    citizen.put('a', '1').catch(() => {})
    await world.pass(900)
    for (const { id } of alpha.asked('petition')) alpha.say(errorReply(id, 'OUTCOME_UNKNOWN'))
    await world.pass(50)
    expect(alpha.asked('petition').map(({ left }) => left)).toEqual([1_000, 2_000])
  })

  test('a large write gets time to cross a slow link, up to half of its deadline', async () => {
    const { world, alpha, citizen } = onePriest()
    for (const bytes of [100, 96_000, 1_000_000]) await world.until(citizen.put('a', 'x'.repeat(bytes)))
    expect(alpha.asked('petition').map(({ left }) => Math.round(left / 1_000))).toEqual([1, 3, 5])
  })

  test('after a slow decree the next one gets more time at once, up to half of its deadline, and reads do not', async () => {
    const { world, alpha, citizen } = onePriest({
      script: (request, priest) => (isOf('petition')(request) ? null : priest.answer(request)),
    })
    for (const ms of [900, 1_900, 0, 0]) {
      const put = citizen.put('a', '1')
      await world.pass(ms)
      const last = alpha.asked('petition').at(-1)
      if (last !== undefined) alpha.say(alpha.answer(last) ?? errorReply(last.id, 'BAD_REQUEST'))
      await world.until(Promise.all([put, citizen.get('a')]))
    }
    expect(alpha.asked('petition').map(({ left }) => left)).toEqual([1_000, 2_700, 5_000, 1_000])
    expect(alpha.asked('inquiry').map(({ left }) => left)).toEqual([1_000, 1_000, 1_000, 1_000])
  })
})

describe('the error at the deadline', () => {
  const answering =
    (type: CitizenRequest['type'], script: Script): Script =>
    (request, priest, connection) =>
      isOf(type)(request) ? script(request, priest, connection) : priest.answer(request)
  const withError =
    (code: ErrorCode): Script =>
    (request) =>
      errorReply(idOf(request), code)

  test.each<[string, Script, string, string]>([
    ['when nobody answers', reset, 'UNREACHABLE', 'none'],
    ['no session is opened', answering('session', silent), 'UNREACHABLE', 'none'],
    ['no president for the session', answering('session', withError('NO_PRESIDENT')), 'NO_PRESIDENT', 'none'],
    ['no majority for the session', answering('session', withError('OUTCOME_UNKNOWN')), 'NO_MAJORITY', 'none'],
    ['the disk is full', answering('session', withError('DISK_FULL')), 'DISK_FULL', 'none'],
    ['no president', answering('petition', withError('NO_PRESIDENT')), 'NO_PRESIDENT', 'none'],
    ['overload', answering('petition', withError('NO_MAJORITY')), 'NO_MAJORITY', 'none'],
    ['not founded', answering('petition', withError('UNFOUNDED')), 'UNFOUNDED', 'none'],
    ['a decree that may pass', answering('petition', withError('OUTCOME_UNKNOWN')), 'OUTCOME_UNKNOWN', 'unknown'],
    [
      'a law that is not deterministic',
      answering('petition', withError('LAW_NOT_DETERMINISTIC')),
      'LAW_NOT_DETERMINISTIC',
      'unknown',
    ],
    [
      'a law found not deterministic before',
      answering('session', withError('LAW_NOT_DETERMINISTIC')),
      'LAW_NOT_DETERMINISTIC',
      'none',
    ],
    ['silence', answering('petition', silent), 'OUTCOME_UNKNOWN', 'unknown'],
    ['resets', answering('petition', reset), 'OUTCOME_UNKNOWN', 'unknown'],
  ])('of a petition: %s', async (_, script, code, outcome) => {
    const { world, citizen } = onePriest({ script })
    expect(await failure(world, citizen.put('a', '1', { deadlineMs: 3_000 }))).toEqual({ code, outcome })
    expect(world.now()).toBeLessThanOrEqual(3_000)
  })

  test.each(['NO_PRESIDENT', 'NO_MAJORITY'] as const)('%s says what must run, and what shows it', async (code) => {
    const { world, citizen } = onePriest({ script: answering('inquiry', withError(code)) })
    const failed = citizen.get('a', { deadlineMs: 1_000 }).catch((error: unknown) => error)
    expect(await world.until(failed)).toMatchObject({ code, message: expect.stringMatching(/majority.*status/) })
  })

  test('what certainly was not written does not quote that the session for it may still be opened', async () => {
    const { world, citizen } = onePriest({ script: answering('session', withError('OUTCOME_UNKNOWN')) })
    const failed = citizen.put('a', '1', { deadlineMs: 1_000 }).catch((error: unknown) => error)
    expect(await world.until(failed)).toMatchObject({
      outcome: 'none',
      message: expect.not.stringContaining('OUTCOME_UNKNOWN'),
    })
  })

  test('the outcome is unknown if the last attempt was refused but an earlier one may have been forwarded', async () => {
    let count = 0
    const { world, citizen } = onePriest({
      script: answering('petition', (request, priest, connection) => {
        count += 1
        return count === 1 ? reset(request, priest, connection) : errorReply(idOf(request), 'DISK_FULL')
      }),
    })
    expect(await failure(world, citizen.put('a', '1'))).toEqual({ code: 'DISK_FULL', outcome: 'unknown' })
  })

  test('but none if the law itself refused it, since the law answers all attempts alike', async () => {
    let count = 0
    const { world, citizen } = onePriest({
      script: answering('petition', (request, priest, connection) => {
        count += 1
        return count === 1 ? reset(request, priest, connection) : errorReply(idOf(request), 'REFUSED_BY_LAW')
      }),
    })
    expect(await failure(world, citizen.put('a', '1'))).toEqual({ code: 'REFUSED_BY_LAW', outcome: 'none' })
  })

  test('a priest may wait for a president until its timeout, and its answer still arrives in time', async () => {
    const world = new World(20)
    const script: Script = (request, priest) => {
      if (request.type !== 'petition') return priest.answer(request)
      world.after(request.left, () => priest.say(errorReply(request.id, 'NO_PRESIDENT')))
      return null
    }
    const { url } = new FakePriest(world, 'alpha', new FakeParliament(), { script })
    const put = world.citizen({ at: url }).put('a', '1', { deadlineMs: 900 })
    expect(await failure(world, put)).toEqual({ code: 'NO_PRESIDENT', outcome: 'none' })
  })

  test('a late error about an earlier attempt does not end the call', async () => {
    const { world, alpha, citizen } = onePriest({
      script: once('petition', (request) => errorReply(idOf(request), 'NO_MAJORITY')),
    })
    const put = citizen.put('a', '1')
    await world.pass(0)
    const [first] = alpha.asked('petition')
    if (first !== undefined) alpha.say(errorReply(first.id, 'DISK_FULL'))
    expect(await world.until(put)).toMatchObject({ decree: 2 })
  })

  test.each<ErrorCode>(['REFUSED_BY_LAW', 'TOO_LARGE', 'BAD_REQUEST', 'DISK_FULL'])(
    '%s ends the call at once',
    async (code) => {
      const { world, alpha, citizen } = onePriest({ script: answering('petition', withError(code)) })
      expect(await failure(world, citizen.put('a', '1'))).toEqual({ code, outcome: 'none' })
      expect(alpha.asked('petition')).toHaveLength(1)
      expect(world.now()).toBe(0)
    },
  )

  test('the outcome of an inquiry is always none', async () => {
    const { world, citizen } = onePriest({ script: answering('inquiry', withError('OUTCOME_UNKNOWN')) })
    expect(await failure(world, citizen.get('a', { deadlineMs: 500 }))).toEqual({
      code: 'NO_MAJORITY',
      outcome: 'none',
    })
    const other = onePriest({ script: answering('inquiry', silent) })
    expect(await failure(other.world, other.citizen.get('a'))).toEqual({ code: 'UNREACHABLE', outcome: 'none' })
    expect(other.world.now()).toBe(10_000)
  })

  test('the message says how long it took and what was tried last', async () => {
    const { world, alpha, citizen } = onePriest()
    alpha.kill()
    await expect(world.until(citizen.put('a', '1', { deadlineMs: 200 }))).rejects.toThrow(/200 ms.*ws:\/\/alpha:4701/)
  })

  test('each of many calls ends at its own deadline', async () => {
    const { world, alpha, citizen } = onePriest({ script: silent })
    const ends: [number, number][] = []
    for (const deadlineMs of [700, 100, 400, 100, 250])
      citizen.get('a', { deadlineMs }).catch(() => ends.push([deadlineMs, world.now()]))
    await world.pass(1_000)
    expect(ends).toEqual([100, 100, 250, 400, 700].map((ms) => [ms, ms]))
    expect(alpha.asked('inquiry')).toEqual([])
  })
})

describe('a petition that was given up', () => {
  test('is never sent again, and a copy that arrives late is not executed', async () => {
    const { world, parliament, alpha, citizen } = onePriest({ script: once('petition', silent) })
    const put = citizen.put('a', '1', { deadlineMs: 500 })
    expect(await failure(world, put)).toEqual({ code: 'OUTCOME_UNKNOWN', outcome: 'unknown' })
    const [lost] = alpha.asked('petition')
    await world.until(citizen.put('a', '2'))
    expect(alpha.asked('petition').map(({ seq, acked }) => [seq, acked])).toEqual([
      [1, 0],
      [2, 1],
    ])
    // The lost copy arrives after all.
    if (lost !== undefined) alpha.answer(lost)
    expect(parliament.executed).toHaveLength(1)
    await world.pass(30_000)
    expect(alpha.asked('petition')).toHaveLength(2)
  })

  test('keeps its answer in the law as long as it is in progress: acked does not pass it', async () => {
    const { world, alpha, citizen } = onePriest({ script: once('petition', silent) })
    const first = citizen.put('a', '1')
    await world.until(citizen.put('a', '2'))
    await world.until(citizen.put('a', '3'))
    expect(alpha.asked('petition').map(({ seq, acked }) => [seq, acked])).toEqual([
      [1, 0],
      [2, 0],
      [3, 0],
    ])
    await world.until(first)
    await world.until(citizen.put('a', '4'))
    expect(alpha.asked('petition').at(-1)).toMatchObject({ seq: 4, acked: 3 })
  })
})

describe('sessions', () => {
  /** Refuses petitions of the first session, as if that had ended. */
  const ended: Script = (request, priest) =>
    request.type === 'petition' && request.session === 1
      ? errorReply(request.id, 'SESSION_ENDED')
      : priest.answer(request)

  test('when a session has ended, petitions that were sent in it once go on in another one', async () => {
    const { world, alpha, citizen } = onePriest()
    await world.until(citizen.put('a', '1'))
    alpha.script = ended
    const both = [citizen.put('a', '2'), citizen.put('a', '3')]
    expect(await world.until(Promise.all(both))).toMatchObject([{ decree: 4 }, { decree: 5 }])
    expect(alpha.asked('petition').map(({ session, seq }) => [session, seq])).toEqual([
      [1, 1],
      [1, 2],
      [1, 3],
      [3, 1],
      [3, 2],
    ])
  })

  test('petitions that may have passed in it fail with SESSION_ENDED, and the next call opens another session', async () => {
    const { world, parliament, alpha, citizen } = onePriest()
    await world.until(citizen.put('a', '1'))
    alpha.script = (request, priest, connection) => {
      alpha.script = ended
      return executeAndReset(request, priest, connection)
    }
    expect(await failure(world, citizen.put('a', '2'))).toEqual({ code: 'SESSION_ENDED', outcome: 'unknown' })
    expect(parliament.executed).toHaveLength(2)
    expect(await world.until(citizen.put('a', '4'))).toMatchObject({ decree: 5 })
    expect(alpha.asked('petition').map(({ session, seq }) => [session, seq])).toEqual([
      [1, 1],
      [1, 2],
      [1, 2],
      [4, 1],
    ])
  })

  test('if every session ends at once, a petition is tried in two', async () => {
    const { world, alpha, citizen } = onePriest({
      script: (request, priest) =>
        request.type === 'petition' ? errorReply(request.id, 'SESSION_ENDED') : priest.answer(request),
    })
    expect(await failure(world, citizen.put('a', '1'))).toEqual({ code: 'SESSION_ENDED', outcome: 'unknown' })
    expect(alpha.asked('petition').map(({ session, seq }) => [session, seq])).toEqual([
      [1, 1],
      [2, 1],
    ])
  })

  test('opening a session is repeated if that was lost, even if the petition that needed it has been given up', async () => {
    const { world, parliament, alpha, citizen } = onePriest({ script: once('session', executeInSilence) })
    const first = citizen.put('a', '1', { deadlineMs: 300 })
    const second = citizen.put('a', '2')
    expect(await failure(world, first)).toEqual({ code: 'UNREACHABLE', outcome: 'none' })
    expect(await world.until(second)).toMatchObject({ decree: 3 })
    expect(alpha.asked('session')).toHaveLength(2)
    expect(parliament.executed).toHaveLength(1)
  })

  test('a session that nobody waits for any more is not opened again and again', async () => {
    const { world, alpha, citizen } = onePriest({
      script: (request, priest) => (isOf('session')(request) ? null : priest.answer(request)),
    })
    expect(await failure(world, citizen.put('a', '1', { deadlineMs: 300 }))).toMatchObject({ outcome: 'none' })
    await world.pass(60_000)
    expect(alpha.asked('session')).toHaveLength(1)
    expect(world.pending).toBe(0)
  })
})
