import { request } from 'node:https'
import { json } from 'node:stream/consumers'
import { eventually } from '../../../../testing/eventually.js'
import { Cluster } from '../../../../testing/processes/cluster.js'
import { LAST } from '../../../../testing/processes/releases.js'

jest.setTimeout(180_000)

test('attempts of one request for a lock may go to priests of both releases', async () => {
  const cluster = new Cluster({ hosts: [{ release: LAST.release }, {}, {}] })
  try {
    await cluster.start()
    const [citizen, { token: bearer }] = [cluster.citizen(), await cluster.json('token')]
    const lock = (at: number, name: string, more = {}, signal?: AbortSignal) =>
      new Promise<object>((resolve, reject) => {
        const headers = { authorization: `Bearer ${bearer}`, 'idempotency-key': name }
        const url = `${cluster.urls[at].replace(/^ws/, 'http')}/v1/lock`
        request(url, { ...cluster.access.tls, method: 'POST', headers, signal }, (response) =>
          json(response).then((body) => resolve({ status: response.statusCode, ...body }), reject),
        )
          .on('error', reject)
          .end(JSON.stringify({ name, ttlMs: 600_000, value: 'bob', ...more }))
      })
    for (const [first, second] of [
      [0, 1],
      [1, 0],
    ]) {
      const name = `from-${first}`
      const held = await citizen.acquire(name, { ttlMs: 600_000 })
      const waiting = async () => (await citizen.lockStatus(name)).waiting
      const queueAndHangUp = async () => {
        const hangUp = new AbortController()
        lock(first, name, {}, hangUp.signal).catch(() => {})
        await eventually('a place', async () => (await waiting()).length === 1)
        hangUp.abort()
        await cluster.inStep()
      }
      await queueAndHangUp()
      expect([await lock(second, name, { waitMs: 0 }), await waiting()]).toMatchObject([{ status: 409 }, []])
      await queueAndHangUp()
      await held.release()
      const [{ token, lease }] = (await citizen.lockStatus(name)).holders
      for (const at of [second, first]) expect(await lock(at, name)).toMatchObject({ status: 200, token, lease })
    }
  } finally {
    await cluster.remove()
  }
})
