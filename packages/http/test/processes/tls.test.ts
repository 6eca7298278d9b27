import { once } from 'node:events'
import { connect } from 'node:tls'
import { HttpIsland, head, RawConnection } from '../../../../testing/http/http-island.ts'
import { Authority } from '../../../../testing/messenger/authority.ts'

test('over TLS a connection carries one request after another, and a stream', async () => {
  const authority = new Authority()
  const island = await HttpIsland.start({ priest: { tls: { ...authority.issue(), allowPlain: true } } })
  const socket = connect({ host: '127.0.0.1', port: island.priest.port, ca: authority.cert })
  try {
    await once(socket, 'secureConnect')
    const raw = new RawConnection(socket)
    socket.write(`${head('PUT /v1/keys/k', 'content-length: 4')}blue`)
    await raw.gets('"version"')
    socket.write(head('GET /v1/watch?key=k'))
    await raw.gets('blue')
    await island.call('put', { key: 'k', value: 'red' })
    await raw.gets('"red"')
    socket.destroy()
    await island.metricBecomes('paxon_http_streams', 0)
  } finally {
    socket.destroy()
    await island.stop()
  }
})
