import { chanceOf } from '../../../../testing/chance.ts'
import { SpareSockets } from '../../src/websocket/spare-sockets.ts'

test('the socket that is taken is always the oldest of a host that has most', () => {
  const [chance, spare] = [chanceOf(1), new SpareSockets<number>()]
  const hosts = new Map<number, string>()
  const socketsOf = (host?: string) => [...hosts.keys()].filter((socket) => hosts.get(socket) === host)
  for (let socket = 0; socket < 300; socket++) {
    const host = `127.0.0.${Math.floor(4 * chance())}`
    spare.add(socket, chance() < 0.5 ? host : `::ffff:${host}`)
    hosts.set(socket, host)
    const closed = socket - Math.floor(20 * chance())
    spare.delete(closed)
    hosts.delete(closed)
    while (hosts.size > 0 && chance() < 0.3) {
      const taken = Number(spare.takeOne())
      const own = socketsOf(hosts.get(taken))
      const most = Math.max(...[...hosts.values()].map((each) => socketsOf(each).length))
      expect([own[0], own.length]).toEqual([taken, most])
      hosts.delete(taken)
    }
    expect(spare.size).toBe(hosts.size)
  }
})

test('nothing is kept of a host whose sockets are all closed or taken', () => {
  const spare = new SpareSockets<number>()
  for (let socket = 0; socket < 6; socket++) spare.add(socket, `127.0.0.${socket % 3}`)
  for (const socket of [0, 3, 1]) spare.delete(socket)
  while (spare.size > 0) spare.takeOne()
  expect(spare).toEqual(new SpareSockets())
})
