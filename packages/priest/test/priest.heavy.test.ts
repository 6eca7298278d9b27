import { KeyValueLaw, putBody } from '@paxon/law'
import { Island } from '../../../testing/priest/island.ts'

/** A priest that starts with megabytes of decrees to read or to fetch. */

test('a priest that leaves while its law is read from the ledger applies nothing more', async () => {
  class CountingLaw extends KeyValueLaw {
    carriedOut = 0

    override apply(decree: Uint8Array, number: number): Uint8Array {
      this.carriedOut += 1
      return super.apply(decree, number)
    }
  }
  const island = await Island.founded('alpha')
  const alpha = island.host('alpha')
  const citizen = island.greeting('alpha')
  const session = await citizen.session()
  const body = new Uint8Array(1024 * 1024)
  for (let seq = 1; seq <= 10; seq++)
    await citizen.reply(citizen.ask({ type: 'petition', session, seq, acked: seq - 1, left: 5_000, body }))
  void alpha.priest.leave()
  await island.until(() => alpha.end !== null)
  const law = new CountingLaw()
  void alpha.start({ law })
  await island.until(() => law.carriedOut > 0)
  const { carriedOut } = law
  expect(carriedOut).toBeLessThan(10)
  void alpha.priest.leave()
  await island.until(() => alpha.end !== null)
  await island.pass(100)
  expect(alpha.end).toBe('left')
  expect(law.carriedOut).toBe(carriedOut)
})

test('a priest that was away is /ready once it has all decrees, and one without its ledger once it has its vote', async () => {
  for (const isWiped of [false, true]) {
    const island = await Island.founded('alpha', 'beta', 'gamma')
    const { president, follower } = island
    follower.kill()
    const citizen = island.greeting(president.name)
    const session = await citizen.session()
    const body = putBody('key', 'x'.repeat(10_000))
    for (let seq = 1; seq <= 500; seq++) citizen.ask({ type: 'petition', session, seq, acked: 0, left: 10_000, body })
    await island.until(() => citizen.replies.filter(({ type }) => type === 'answer').length >= 500)
    if (isWiped) follower.wipe()
    island.delayMs = (_, to) => (to === follower.name ? 20 : 0)
    void follower.start()
    const reasons = new Set<string>()
    await island.until(() => {
      const { status, body } = follower.get('/ready') ?? {}
      if (status === 503 && body !== undefined) reasons.add(body)
      return status === 200
    })
    expect(reasons).toContain(
      `${follower.name} ${isWiped ? 'has no vote yet: its birth is not on the roll' : 'is catching up'}\n`,
    )
    expect(follower.status).toMatchObject({ state: 'legislator', president: president.name })
  }
})
