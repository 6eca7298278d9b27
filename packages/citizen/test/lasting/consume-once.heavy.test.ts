import type { ParliamentError, Tx } from '@paxon/citizen'
import { type ConsumeOptions, type Plan, planSync, planUndo } from '@paxon/citizen'
import type { Clock } from '@paxon/messenger'
import { citizenOf } from '../../../../testing/citizen/citizen.ts'
import { add, count, type Handle, inOneDecree, orders, setUp } from '../../../../testing/citizen/consumers.ts'
import { expectWarnings } from '../../../../testing/warnings.ts'

/** What the handler of `consume` has done is kept, and what it has not done is never taken for done. */

async function withMailer(backlog: number) {
  const world = await setUp()
  await world.storeCursor()
  await world.soon(world.bob.putAll(orders(backlog)))
  const [mails, errors] = [[] as string[], [] as ParliamentError[]]
  const send = (ms: number): Handle => {
    return async (changes, tx) => {
      for (const { key, value } of changes) {
        if (value === null) continue
        await world.pause(ms)
        mails.push(key)
      }
      await count(changes, tx)
    }
  }
  return { ...world, mails, errors, send, onError: (error: ParliamentError) => void errors.push(error) }
}

describe('the commit is repeated, and not the handler,', () => {
  test('if the handler has taken longer than the deadline', async () => {
    const { consume, send, mails, errors, onError, comesTo } = await withMailer(1)
    void consume(send(1_500), { deadlineMs: 1_000, onError })
    await comesTo('count', '1')
    expect([mails, errors]).toEqual([['o/0'], []])
  })

  test('while its prefix is full', async () => {
    const { island, bob, soon, consume, mails, errors, onError, comesTo } = await withMailer(1)
    await soon(bob.limitPrefix('sent/', 65_536))
    const handle: Handle = (changes, tx) => {
      mails.push(...changes.map(({ key }) => key))
      tx.put('sent/1', 'x'.repeat(70_000))
      return count(changes, tx)
    }
    void consume(handle, { onError })
    await island.pass(5_000)
    await soon(bob.limitPrefix('sent/', null))
    await comesTo('count', '1')
    expect([mails, new Set(errors.map(({ code }) => code))]).toEqual([['o/0'], new Set(['REFUSED_BY_LAW'])])
  })

  test.each([
    ['it was lost', 'ada', 'alpha'],
    ['only its answer was lost', 'alpha', 'ada'],
  ])('if %s', async (_, from, to) => {
    const { island, consume, send, mails, errors, onError, comesTo } = await withMailer(2)
    const handle: Handle = async (changes, tx) => {
      await send(0)(changes, tx)
      if (mails.length === 1) island.hub.cut(from, to)
    }
    void consume(handle, { deadlineMs: 500, maxBatch: 1, onError })
    await island.pass(2_000)
    island.hub.mend(from, to)
    await comesTo('count', '2')
    expect(mails).toEqual(['o/0', 'o/1'])
    // It has not taken its own commit for somebody else's change of the cursor.
    expect(errors.filter(({ message }) => !message.includes('waits for its commit'))).toEqual([])
  })
})

test('a commit that has passed unanswered is known as its own after a later try has certainly failed', async () => {
  const { island, ada, consume, send, mails, errors, onError, comesTo } = await withMailer(2)
  const handle: Handle = async (changes, tx) => {
    await send(0)(changes, tx)
    if (mails.length === 1) island.hub.cut('alpha', 'ada')
  }
  void consume(handle, { deadlineMs: 1_000, ttlMs: 60_000, maxBatch: 1, onError }, ada)
  await island.until(() => errors.some(({ outcome }) => outcome === 'none'), 20_000)
  expect(errors[0]?.outcome).toBe('unknown')
  island.hub.mend('alpha', 'ada')
  await comesTo('count', '2')
  expect(errors.filter(({ message }) => !message.includes('waits for its commit'))).toEqual([])
})

test('a commit that has passed unanswered is not applied again over a later write', async () => {
  const { island, ada, bob, soon, consume, onError, comesTo, read } = await withMailer(1)
  const handle: Handle = async ([change], tx) => {
    tx.put(`status/${change?.key}`, 'new')
    if (change?.key === 'o/0') island.hub.cut('alpha', 'ada')
  }
  void consume(handle, { deadlineMs: 500, ttlMs: 60_000, onError }, ada)
  await comesTo('status/o/0', 'new')
  await soon(
    bob.putAll([
      ['status/o/0', 'shipped'],
      ['o/1', ''],
    ]),
  )
  await island.pass(2_000)
  island.hub.mend('alpha', 'ada')
  await comesTo('status/o/1', 'new')
  expect(await read('status/o/0')).toBe('shipped')
})

describe('the handler runs again, and onError hears why,', () => {
  test('after a conflict', async () => {
    const { bob, consume, errors, onError, comesTo } = await withMailer(1)
    const handle = jest.fn(count).mockImplementationOnce(async (changes, tx) => {
      await count(changes, tx)
      await bob.put('count', '10')
    })
    void consume(handle, { onError })
    await comesTo('count', '11')
    expect(errors).toMatchObject([{ code: 'OVERLOADED', message: expect.stringContaining('"count"') }])
  })

  test('with the changes as they were, whatever it has made of them', async () => {
    const { bob, consume, onError, comesTo } = await withMailer(1)
    const handle: Handle = async ([change], tx) => {
      if ((await tx.get('settings')).value === null) await bob.put('settings', '')
      tx.put('sent', Object.assign(change ?? {}, { key: `${change?.key.slice(2)}` }).key)
    }
    void consume(handle, { onError })
    await comesTo('sent', '0')
  })

  test('after another call within it has failed', async () => {
    const { bob, soon, consume, errors, onError, comesTo } = await withMailer(1)
    await soon(bob.limitPrefix('sent/', 65_536))
    void consume(
      jest.fn(count).mockImplementationOnce(() => bob.put('sent/1', 'x'.repeat(70_000))),
      { onError },
    )
    await comesTo('count', '1')
    expect(errors).toMatchObject([{ code: 'REFUSED_BY_LAW', message: expect.stringContaining('runs again') }])
  })

  test('until it gets its turn among the updates of its own citizen', async () => {
    const { ada, soon, consume, pause, onError, comesTo } = await withMailer(1)
    let isDone = false
    const updating = (async () => {
      while (!isDone) await ada.update('hot', (old) => `${Number(old) + 1}`).then(() => pause(5))
    })()
    const handle: Handle = async (changes, tx) => {
      await add(tx, 'hot', 1)
      await pause(50)
      await count(changes, tx)
    }
    void consume(handle, { onError })
    await comesTo('count', '1')
    isDone = true
    await soon(updating)
  })

  test('in smaller batches, if waiting cannot make room for the whole one', async () => {
    const { island, bob, soon, consume, errors, onError, read } = await withMailer(0)
    await soon(bob.limitPrefix('jobs/', 65_536))
    await soon(bob.transact(inOneDecree(orders(8))))
    const handle: Handle = (changes, tx) => {
      for (const { key } of changes) tx.put(`jobs/${key}`, 'x'.repeat(10_000))
      return count(changes, tx)
    }
    void consume(handle, { onError })
    for (let round = 0; round < 20 && (await read('count')) !== '8'; round++) {
      await island.pass(200)
      await soon(bob.deletePrefix('jobs/'))
    }
    expect([await read('count'), errors[0]?.code]).toEqual(['8', 'TOO_LARGE'])
  })

  test('only once after its lock was freed', async () => {
    const { bob, consume, send, mails, errors, onError, comesTo } = await withMailer(1)
    const handle: Handle = async (changes, tx) => {
      await send(0)(changes, tx)
      if (mails.length > 1) return
      for (const { token } of (await bob.lockStatus('c')).holders) await bob.freeLock('c', { token })
    }
    void consume(handle, { onError })
    await comesTo('count', '1')
    expect([mails.length, errors]).toMatchObject([2, [{ code: 'LEASE_ENDED' }]])
  })

  test('after an abort, even if it has used no transaction', async () => {
    const { island, soon, consume, pause, errors, onError, read } = await withMailer(1)
    const [stop, cursor] = [new AbortController(), await read('c')]
    const consuming = consume(() => pause(500), { signal: stop.signal, onError })
    await island.pass(200)
    stop.abort()
    await soon(consuming)
    expect([await read('c'), errors]).toMatchObject([cursor, [{ code: 'ABORTED' }]])
  })
})

test('a change that always blocks the event loop beyond the limit and the lease ends the call', async () => {
  const { island, soon, consume, pause, onError } = await withMailer(1)
  let busyUntil = 0
  const clock: Clock = {
    now: () => island.clock.now(),
    after(ms, call) {
      const fire = () => {
        if (clock.now() >= busyUntil) call()
        else cancel = island.clock.after(busyUntil - clock.now(), fire)
      }
      let cancel = island.clock.after(ms, fire)
      return () => cancel()
    },
  }
  const handle = jest.fn(() => {
    // No timer of its citizen fires until it has returned.
    busyUntil = clock.now() + 1_510
    return pause(1_500)
  })
  const consuming = consume(handle, { deadlineMs: 500, ttlMs: 1_000, onError }, citizenOf(island, ['alpha'], { clock }))
  await expect(soon(consuming)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  expect(handle).toHaveBeenCalledTimes(3)
})

test('a consumer that has had a conflict leaves no timer that keeps its process alive', async () => {
  const { island, bob, soon, consume, onError, comesTo } = await withMailer(1)
  const fired = jest.fn()
  const clock: Clock = {
    now: () => island.clock.now(),
    after: (ms, call) =>
      island.clock.after(ms, () => {
        fired(ms)
        call()
      }),
  }
  const citizen = citizenOf(island, ['alpha'], { clock })
  const handle = jest.fn(count).mockImplementationOnce(async (changes, tx) => {
    await count(changes, tx)
    await bob.put('count', '10')
  })
  const consuming = consume(handle, { onError }, citizen)
  await comesTo('count', '11')
  await soon(Promise.resolve(consuming.end?.()))
  citizen.close()
  fired.mockClear()
  await island.pass(2_000)
  expect(fired.mock.calls).toEqual([])
})

test('deletions that the handler passes over do not make a batch of puts larger', async () => {
  const { bob, soon, consume, send, onError, comesTo } = await withMailer(1)
  await soon(bob.putAll(orders(100)))
  const sizes: number[] = []
  const stop = new AbortController()
  const first = consume(count, { signal: stop.signal })
  await comesTo('count', '101')
  stop.abort()
  await soon(first)
  await soon(Promise.all(orders(100).map(([key]) => bob.delete(key))))
  await soon(bob.putAll(orders(100)))
  const handle: Handle = (changes, tx) => {
    sizes.push(changes.filter(({ value }) => value !== null).length)
    return send(40)(changes, tx)
  }
  void consume(handle, { onError })
  await comesTo('count', '301')
  expect(Math.max(...sizes)).toBeLessThan(30)
})

describe('end', () => {
  test('commits the batch, begins no other, and releases the locks', async () => {
    const { island, bob, soon, consume, send, mails, errors, onError, holders, read } = await withMailer(60)
    for (let deploy = 0; deploy < 3; deploy++) {
      const consuming = consume(send(15), { onError }, deploy % 2 ? bob : undefined)
      await island.pass(100)
      await soon(Promise.all([consuming.end?.(), consuming.end?.(), consuming]))
      expect([await read('count'), await holders('c'), await holders('c#consumers')]).toEqual([
        `${mails.length}`,
        [],
        [],
      ])
    }
    expect([mails, errors]).toEqual([orders(mails.length).map(([key]) => key), []])
    expect(mails.length).toBeGreaterThan(10)
  })

  test('need not be called before `await using` ends the citizen', async () => {
    const { island, ada, soon, consume, send, mails, errors, onError, holders, read } = await withMailer(60)
    const consuming = consume(
      async (changes, tx) => {
        await send(15)(changes, tx)
        await ada.put('last', '')
      },
      { onError },
    )
    await island.pass(100)
    await soon(Promise.all([ada[Symbol.asyncDispose](), ada[Symbol.asyncDispose](), consuming]))
    expect([await read('count'), await holders('c'), errors]).toEqual([`${mails.length}`, [], []])
    expect(mails.length).toBeLessThan(60)
  })

  test('by `await using` aborts a batch that takes over a quarter of its time, and waits for its handler', async () => {
    const { island, ada, soon, consume, send, errors, onError, read } = await withMailer(1)
    const consuming = consume(send(4_000), { onError })
    await island.pass(100)
    const begunAt = island.clock.now()
    await soon(ada[Symbol.asyncDispose]())
    expect(Math.round((island.clock.now() - begunAt) / 500)).toBe(8)
    await soon(consuming)
    expect([await read('count'), errors]).toMatchObject([null, [{ code: 'CLOSED' }]])
  })

  test('aborts the batch at its deadline, and says so', async () => {
    const { island, soon, consume, send, onError, read } = await withMailer(1)
    const consuming = consume(send(3_000), { onError })
    await island.pass(100)
    const begunAt = island.clock.now()
    await expect(soon(Promise.resolve(consuming.end?.({ deadlineMs: 500 })))).rejects.toMatchObject({ code: 'ABORTED' })
    expect(island.clock.now() - begunAt).toBeLessThan(600)
    await soon(consuming)
    expect(await read('count')).toBeNull()
  })

  test.each([
    [1, { message: 'no paper' }],
    [2, { code: 'ABORTED' }],
  ])('does not succeed if the handler throws at a last batch of %i', async (length, error) => {
    const { island, bob, soon, consume, pause, onError } = await withMailer(0)
    await soon(bob.transact(inOneDecree(orders(length))))
    const handle = jest.fn(() => pause(500).then(() => Promise.reject(new Error('no paper'))))
    const consuming = consume(handle, { onError })
    await island.pass(100)
    await expect(soon(Promise.resolve(consuming.end?.()))).rejects.toMatchObject(error)
    expect(handle).toHaveBeenCalledTimes(1)
  })

  test('does not take the commit of another instance for its own', async () => {
    const { island, bob, soon, consume, send, mails, onError, comesTo, holders } = await withMailer(1)
    const handle: Handle = async (changes, tx) => {
      await send(0)(changes, tx)
      island.hub.cut('ada', 'alpha')
    }
    const consuming = consume(handle, { deadlineMs: 500, ttlMs: 60_000, onError })
    await island.until(() => mails.length > 0)
    const ending = consuming.end?.({ deadlineMs: 10_000 }).catch((error) => error)
    await island.pass(1_000)
    for (const { token } of await holders('c')) await soon(bob.freeLock('c', { token }))
    void consume(send(0), {}, bob)
    await comesTo('count', '1')
    island.hub.mend('ada', 'alpha')
    expect([await soon(Promise.resolve(ending)), mails]).toMatchObject([{ code: 'ABORTED' }, ['o/0', 'o/0']])
  })

  test('ends a standby, also as the listener of a signal and before it is ready', async () => {
    const { bob, soon, consume } = await withMailer(1)
    await soon(bob.acquire('c'))
    const [standby, early] = [consume(count), consume(count)]
    await soon(Promise.all([early.end?.(), standby.ready?.then(() => standby.end?.('SIGTERM' as never)), standby]))
    await expect(early.ready).rejects.toMatchObject({ code: 'ABORTED' })
  })
})

describe('one name for other keys', () => {
  test.each([
    ['a prefix', 'refunds/', { prefix: 'refunds/x' }],
    ['a key', 'refunds/', { key: 'refunds/' }],
    ['a long prefix', `${'é'.repeat(400)}a`, { prefix: `${'é'.repeat(400)}b` }],
  ])('is refused while an instance runs, even a standby: %s', async (_, prefix, other) => {
    const { ada, bob, soon } = await setUp()
    const held = await soon(bob.acquire('c'))
    const first = ada.consume('c', { prefix }, count, { value: 'ada' })
    await soon(Promise.resolve(first.ready))
    const second = bob.consume('c', other, count)
    await expect(soon(second)).rejects.toMatchObject({
      code: 'BAD_REQUEST',
      message: expect.stringMatching(/"c".*stop/),
    })
    await expect(second.ready).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    await soon(held.release())
    expect((await soon(bob.lockStatus('c'))).holders).toMatchObject([{ value: 'ada' }])
    await soon(Promise.resolve(first.end?.()))
    await expect(soon(bob.consume('c', other, count))).rejects.toThrow('belongs to other keys')
  })

  /** A consumer of `o/` has run and ended, and the next one for other keys is refused with some lines to run. */
  async function afterRefusal() {
    const world = await setUp()
    const { bob, soon, consume, read } = world
    const first = consume(count)
    await soon(Promise.resolve(first.ready))
    await soon(Promise.resolve(first.end?.()))
    await soon(
      bob.putAll([
        ['o/1', ''],
        ['o2/1', ''],
      ]),
    )
    const wider = (options?: ConsumeOptions) => bob.consume('c', { prefix: 'o' }, count, options)
    const cursor = await read('c')
    const refused = wider()
    const { message } = await soon(refused.catch((error) => error))
    await expect(refused.ready).rejects.toMatchObject({ code: 'BAD_REQUEST' })
    expect(await read('c')).toBe(cursor)
    const [forget, rebuild] = [
      /parliament delete '?([^'\n]+)/.exec(message),
      /parliament put (\S+) (\S+)/.exec(message),
    ]
    return { ...world, wider, forget: () => bob.delete(forget[1]), rebuild: () => bob.put(rebuild[1], rebuild[2]) }
  }

  test('is refused after the last instance has stopped, whose successor misses nothing', async () => {
    const { consume, comesTo } = await afterRefusal()
    void consume(count)
    await comesTo('count', '1')
  })

  test('goes on from the cursor once the record is deleted as advised, and then refuses the old keys', async () => {
    const { soon, forget, wider, consume, comesTo } = await afterRefusal()
    await soon(forget())
    const widened = wider()
    await comesTo('count', '2')
    await soon(Promise.resolve(widened.end?.()))
    await expect(soon(consume(count))).rejects.toThrow('"prefix o"')
  })

  test('rebuilds its results after both lines of the advice', async () => {
    const { bob, soon, forget, rebuild, wider, comesTo } = await afterRefusal()
    await soon(Promise.all([forget(), rebuild()]))
    void wider({ onGap: ({ entries }) => bob.put('rebuilt', String(entries.map(({ key }) => key))) })
    await comesTo('rebuilt', 'o/1,o2/1')
  })

  test('starts anew once the cursor is deleted', async () => {
    const { bob, soon, wider, comesTo, read } = await afterRefusal()
    await soon(bob.delete('c'))
    await soon(Promise.resolve(wider().ready))
    expect(await read('c#consumed-keys')).toBe('prefix o')
    await soon(bob.put('o2/2', ''))
    await comesTo('count', '1')
  })

  test('is refused at the next term of an instance that was cut off while the keys were changed', async () => {
    const { island, bob, soon, consume, cut, mend } = await setUp()
    const first = consume(count, { ttlMs: 1_000, onError() {} })
    await soon(Promise.resolve(first.ready))
    cut('ada')
    await island.pass(2_000)
    await soon(bob.put('c#consumed-keys', 'prefix refunds/'))
    mend('ada')
    await expect(soon(first)).rejects.toThrow('belongs to other keys')
  })

  test('is not recorded in a full prefix, whose consumer works all the same', async () => {
    const { bob, soon, consume, storeCursor, comesTo, read } = await setUp()
    await storeCursor()
    await soon(bob.limitPrefix('c#consumed', 1))
    await soon(Promise.resolve(consume(count).ready))
    await soon(bob.put('o/1', ''))
    await comesTo('count', '1')
    expect(await read('c#consumed-keys')).toBeNull()
  })

  test('has a record that a sync and an undo neither change nor show', async () => {
    const { bob, soon, consume } = await setUp()
    const first = consume(count)
    await soon(Promise.resolve(first.ready))
    await soon(Promise.resolve(first.end?.()))
    const { version } = await soon(bob.get('c#consumed-keys'))
    const plans: Plan[] = [
      await soon(planSync(bob, 'c', new Map())),
      await soon(planSync(bob, 'c', new Map([['c#consumed-keys', 'prefix other/']]))),
      await soon(planUndo(bob, { prefix: 'c' }, { from: 1, to: version })),
    ]
    const { decree } = await soon(bob.delete('c#consumed-keys'))
    plans.push(await soon(planUndo(bob, { prefix: 'c' }, { from: version, to: decree })))
    expect(JSON.stringify(plans)).not.toContain('consumed-keys')
    expect(plans.flatMap(({ changes }) => changes)).toEqual([])
  })

  test('ends the instance that comes back from an outage to find it taken', async () => {
    const { island, bob, soon, consume, cut, mend } = await setUp()
    const first = consume(count, { ttlMs: 1_000, onError() {} })
    await soon(Promise.resolve(first.ready))
    cut('ada')
    await island.pass(2_000)
    await soon(bob.delete('c#consumed-keys'))
    await soon(Promise.resolve(bob.consume('c', { prefix: 'refunds/' }, count).ready))
    mend('ada')
    await expect(soon(first)).rejects.toMatchObject({ code: 'BAD_REQUEST' })
  })

  test('cannot be looked for with the longest name, which works all the same', async () => {
    const { ada, bob, soon, comesTo } = await setUp()
    await soon(Promise.resolve(ada.consume('c'.repeat(1_024), { prefix: 'o/' }, count).ready))
    await soon(bob.put('o/1', ''))
    await comesTo('count', '1')
  })
})

test.each(['lead', 'acquire'])('a consumer says that it waits for %s of its own citizen', async (call) => {
  const { island, ada, consume, errors, onError } = await withMailer(0)
  void (call === 'lead' ? ada.lead('c', () => new Promise(() => {})) : ada.acquire('c'))
  await island.pass(100)
  void consume(count, { onError })
  await island.pass(100)
  expect(errors).toMatchObject([{ code: 'LOCKED', message: expect.stringContaining('same citizen') }])
})

describe('a use of tx after the function has returned', () => {
  const late = (wait: () => Promise<unknown>, use: (tx: Tx) => unknown) => (tx: Tx) =>
    void wait()
      .then(() => use(tx))
      .catch(() => {})

  test.each<[string, (tx: Tx) => unknown]>([
    ['put', (tx) => tx.put('invoice', '')],
    ['delete', (tx) => tx.delete('invoice')],
    ['get', (tx) => tx.get('invoice')],
  ])('throws, and onError hears once of the key and the decrees: %s', async (_, use) => {
    const { island, bob, soon, consume, pause, errors, onError, read } = await withMailer(1)
    const thrown: unknown[] = []
    const handle: Handle = async (changes, tx) => {
      await count(changes, tx)
      for (const ms of [300, 400])
        pause(ms)
          .then(() => use(tx))
          .catch((error) => thrown.push(error))
    }
    void consume(handle, { onError })
    await island.pass(1_000)
    const { decree } = await soon(bob.transact(inOneDecree(orders(2))))
    await island.pass(1_000)
    const late = { code: 'BAD_REQUEST', reason: 'late-use' }
    expect([await read('count'), await read('invoice')]).toEqual(['3', null])
    expect([errors, thrown]).toMatchObject([Array(2).fill(late), Array(4).fill(late)])
    expect(errors[1]?.message).toMatch(new RegExp(`"invoice".* decree ${decree}\\b.*forEach.*timeout`))
  })

  test('names the first and the last decree of a batch', async () => {
    const { island, bob, soon, consume, pause, errors, onError } = await withMailer(3)
    const [from, to] = await soon(Promise.all([bob.get('o/1'), bob.get('o/2')]))
    const work = late(
      () => pause(300),
      (tx) => tx.put('invoice', ''),
    )
    void consume((_, tx) => work(tx), { onError })
    await island.pass(1_000)
    expect(errors.at(-1)?.message).toContain(`decrees ${from.version} to ${to.version}`)
  })

  test('keeps a commit that is not sent yet', async () => {
    const { island, bob, soon, consume, pause, onError, comesTo } = await withMailer(1)
    await soon(bob.limitPrefix('sent/', 65_536))
    const handle = jest.fn<void, Parameters<Handle>>((_, tx) => {
      tx.put('sent/1', 'x'.repeat(70_000))
      tx.put('count', '1')
      late(
        () => pause(300),
        () => tx.put('invoice', ''),
      )(tx)
    })
    void consume(handle, { onError })
    await island.pass(1_000)
    await soon(bob.limitPrefix('sent/', null))
    await comesTo('count', '1')
    expect(handle).toHaveBeenCalledTimes(1)
  })

  test('warns without onError, also once the consumer has ended, and in atomically', async () => {
    const { island, ada, soon, consume, pause } = await withMailer(1)
    const work = late(
      () => pause(1_000),
      (tx) => tx.put('invoice', ''),
    )
    const consuming = consume((_, tx) => work(tx))
    await island.pass(100)
    await soon(Promise.all([consuming.end?.(), ada.atomically(work)]))
    await island.pass(1_000)
    expect(expectWarnings('PAXON_LATE_WRITE', 'PAXON_LATE_WRITE')).toEqual([
      expect.stringContaining('decree 3'),
      expect.stringMatching(/atomically.*forEach.*timeout/),
    ])
  })

  test('is none if the handler has returned the list of its promises', async () => {
    const { consume, pause, comesTo } = await withMailer(1)
    void consume((changes, tx) => changes.map(({ key }) => pause(300).then(() => tx.put('done', key))))
    await comesTo('done', 'o/0')
  })
})

test('what a handler has thrown is printed without control characters', async () => {
  const { soon, consume } = await withMailer(1)
  await expect(soon(consume(() => Promise.reject(new Error('a\u001b[2Jb'))))).rejects.toThrow()
  expect(expectWarnings('PAXON_BAD_CHANGE')[0]).toContain('a\\u{1b}[2Jb')
})
