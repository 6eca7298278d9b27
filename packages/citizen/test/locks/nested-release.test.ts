import { onePriest } from '../../../../testing/citizen/fake-priest.js'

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
