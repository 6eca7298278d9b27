import { HttpIsland } from '../../../testing/http/http-island.ts'

test("the door's leases follow the round trip of its priest", async () => {
  const island = await HttpIsland.start({ priest: { roundTripMs: 600 } })
  const lease = (body: object) => island.ask('/v1/lease', { method: 'POST', body: JSON.stringify(body) })
  try {
    expect((await lease({ ttlMs: 7_199 })).status).toBe(400)
    expect((await lease({ ttlMs: 7_200 })).status).toBe(200)
    expect(((await lease({})).json as { validMs: number }).validMs).toBeGreaterThanOrEqual(16_000)
  } finally {
    await island.stop()
  }
})
