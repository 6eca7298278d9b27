import { Citizen, Priest } from 'paxon'

/**
 * One of several programs that share state without a server: each has a priest inside. Start god once, to found the
 * parliament, and then one program for each name, here or on other machines:
 *
 *     npx parliament god --found alpha,beta,gamma
 *     node examples/embedded/main.js alpha
 */
const [name, dir = './data', god = 'ws://127.0.0.1:4700'] = process.argv.slice(2)

const priest = new Priest({ name, dir, god: [god] })
await priest.enter()
await priest.ready()

// A citizen of its own priest needs no socket.
const citizen = new Citizen({ at: priest })
process.once('SIGTERM', async () => {
  citizen.close()
  await priest.leave()
})

await citizen.put(`programs/${name}`, `process ${process.pid}`)
console.log(`${name} takes part`)
