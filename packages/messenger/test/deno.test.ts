import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { connectToHost } from '../src/websocket/connect.ts'

afterEach(() => Reflect.deleteProperty(globalThis, 'Deno'))

test.each([false, true])('a name is looked up apart from its connection, except under Deno (%p)', async (isDeno) => {
  if (isDeno) Object.assign(globalThis, { Deno: {} })
  const server = createServer((socket) => socket.destroy()).listen(0, 'localhost')
  await once(server, 'listening')
  const host = 'localhost'
  const connect = jest.spyOn(require('node:net'), 'connect')
  const error = await new Promise((done) => {
    connectToHost(host, (server.address() as AddressInfo).port, 0, (error, socket) => {
      socket?.destroy()
      done(error)
    })
  })
  expect([error, connect.mock.calls[0]?.[0]]).toMatchObject([
    null,
    { host: isDeno ? host : expect.stringMatching(/1$/) },
  ])
  connect.mockRestore()
  server.close()
})
