import type { CitizenReply, CitizenRequest } from '@paxon/wire'
import { FakeParliament, FakePriest, serving } from '../../../testing/citizen/fake-priest.ts'
import { failure, World } from '../../../testing/citizen/world.ts'

const OTHER = 'f'.repeat(32)

describe('with the option followRestore, a citizen goes on with the parliament that has taken the place of its own', () => {
  /** A citizen that has written to a parliament, whose only priest is then replaced by one of another. */
  async function replaced(followRestore: boolean) {
    const world = new World()
    const alpha = new FakePriest(world, 'alpha', new FakeParliament())
    const citizen = world.citizen({ at: alpha.url, followRestore })
    await world.until(citizen.put('a', '1'))
    return {
      world,
      citizen,
      alpha,
      restore: async () => {
        alpha.kill()
        await world.pass(0)
        const parliament = new FakeParliament(OTHER)
        // A restored parliament gives out higher numbers.
        for (let number = 1; number < 10; number++) parliament.pass()
        return new FakePriest(world, 'alpha', parliament)
      },
    }
  }

  test('a registration whose lease is in the backup replaces the older value there', async () => {
    const world = new World()
    const priest = (of: FakeParliament) => new FakePriest(world, 'alpha', of, { script: serving })
    const [alpha, restored] = [priest(new FakeParliament()), new FakeParliament(OTHER)]
    const citizen = world.citizen({ at: alpha.url, followRestore: true })
    const registration = await world.until(citizen.register('a', 'old'))
    restored.restore(alpha.parliament)
    await world.until(registration.set('new'))
    const { lease } = await world.until(citizen.get('a'))
    alpha.kill()
    await world.pass(0)
    priest(restored)
    await world.pass(5_000)
    expect(await world.until(citizen.get('a'))).toMatchObject({ value: 'new', lease: lease ?? 'none' })
  })

  test('later calls are answered there, in another session', async () => {
    const { world, citizen, restore } = await replaced(true)
    const { parliament } = await restore()
    const began = world.now()
    expect(await world.until(citizen.get('a'))).toMatchObject({ value: null })
    expect(await world.until(citizen.put('a', '2'))).toMatchObject({ decree: 11 })
    expect(world.now() - began).toBeLessThan(3_000)
    expect(parliament.executed).toHaveLength(1)
  })

  test('a write that was under way is not sent to it: the restored state may have it already', async () => {
    const { world, citizen, alpha, restore } = await replaced(true)
    alpha.script = () => null
    const put = citizen.put('a', '2')
    await world.pass(10)
    const { parliament } = await restore()
    expect(await failure(world, put)).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'unknown' })
    expect(parliament.executed).toEqual([])
  })

  test('without the option it does not', async () => {
    const { world, citizen, restore } = await replaced(false)
    await restore()
    expect(await failure(world, citizen.put('a', '2'))).toEqual({ code: 'WRONG_PARLIAMENT', outcome: 'none' })
  })

  test('a text is refused where the option is true or false', () => {
    const followRestore = 'false' as unknown as boolean
    expect(() => new World().citizen({ at: 'ws://a:1', followRestore })).toThrow(/followRestore is the text "false"/)
  })
})

describe('a backup', () => {
  const STATE = new TextEncoder().encode('the whole state')

  /** A priest that has saved this state, and sends four bytes at a time. */
  function saving(level: number | undefined) {
    const world = new World()
    const alpha = new FakePriest(world, 'alpha', new FakeParliament())
    let refusals = 2
    alpha.script = (request: CitizenRequest): CitizenReply | null => {
      if (request.type === 'hello') return alpha.answer(request)
      const { id } = request
      const answer = (decree: number, body = new Uint8Array(0)): CitizenReply => ({
        type: 'answer',
        id,
        parliament: alpha.parliament.id,
        decree,
        by: alpha.name,
        body,
      })
      if (request.type === 'status') {
        const reply = alpha.answer(request)
        if (reply?.type !== 'status') return null
        const levels = level === undefined ? {} : { level, latestLevel: 3 }
        return { ...reply, status: { ...reply.status, ...levels } }
      }
      if (request.type === 'save') return answer(7)
      if (request.type !== 'saved') return null
      if (refusals-- > 0) return { type: 'error', id, code: 'BEHIND', message: 'not saved yet', outcome: 'none' }
      // It was given up for a later one.
      if (request.offset === null) return answer(9, new TextEncoder().encode('head '))
      return answer(request.decree, STATE.subarray(request.offset, request.offset + 4))
    }
    return { world, alpha, citizen: world.citizen({ at: alpha.url }) }
  }

  const whole = async (pieces: AsyncIterable<Uint8Array>): Promise<string> => {
    let text = ''
    for await (const piece of pieces) text += new TextDecoder().decode(piece)
    return text
  }

  test('has the beginning of the file, and then what was saved, once a majority has it', async () => {
    const { world, alpha, citizen } = saving(3)
    expect(await world.until(whole(citizen.backup()))).toBe('head the whole state')
    expect(alpha.asked('save')).toHaveLength(1)
    expect(alpha.asked('saved').map(({ decree, offset }) => [decree, offset])).toEqual([
      ...[1, 2, 3].map(() => [7, null]),
      ...[0, 4, 8, 12, 15].map((offset) => [9, offset]),
    ])
  })

  test('rejects for a wrong option', async () => {
    const { world, citizen } = saving(3)
    const deadline = { deadline: 5 } as object
    expect(await failure(world, whole(citizen.backup(deadline)))).toEqual({ code: 'BAD_REQUEST', outcome: 'none' })
  })

  test('waits for a large state as long as the deadline of the citizen, if that is longer than 10 minutes', async () => {
    const { world, alpha } = saving(3)
    const { script } = alpha
    alpha.script = (request, ...rest) => (request.type === 'saved' ? null : script(request, ...rest))
    const ended = jest.fn()
    world.citizen({ at: alpha.url, deadlineMs: 620_000 }).backup().next().then(ended, ended)
    await world.pass(610_000)
    expect(ended).not.toHaveBeenCalled()
    await world.pass(20_000)
    expect(ended).toHaveBeenCalledWith(expect.objectContaining({ outcome: 'none' }))
  })
})
