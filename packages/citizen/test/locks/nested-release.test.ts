import { onePriest } from '../../../../testing/citizen/fake-priest.ts'

test('a release from an abort listener inside a release sends no second unlock', async () => {
  const { world, parliament, citizen } = onePriest({}, 1)
  const boss = await world.until(citizen.acquire('boss'))
  const purse = await world.until(citizen.acquire('purse', { ttlMs: 30_000 }))
  let inner: Promise<boolean> | undefined
  boss.signal.addEventListener('abort', () => {
    inner = purse.release()
  })
  // No timer fires meanwhile, so it is the release that notices the loss of the other lock.
  world.sleep(9_000)
  const outer = purse.release()
  expect(await world.until(Promise.all([inner, outer]))).toEqual([true, true])
  // A second unlock could end a later hold of the same lock, which nobody would then renew or report as lost.
  expect(parliament.executed.filter((body) => body.includes('"op":"unlock"'))).toHaveLength(1)
})

test('a release from the abort listener of another lock of the same lease reports that the lock was lost', async () => {
  const { world, parliament, citizen } = onePriest({}, 1)
  parliament.endLeases(world)
  const boss = await world.until(citizen.acquire('boss'))
  const purse = await world.until(citizen.acquire('purse'))
  boss.signal.addEventListener('abort', () => void purse.release())
  world.hub.cut('citizen-1', 'alpha')
  // The lease has run out when the machine wakes, and the unlock gets no answer.
  world.sleep(20_000)
  await world.pass(2_000)
  expect(purse.signal.aborted).toBe(true)
  expect(await world.until(purse.release())).toBe(false)
})
