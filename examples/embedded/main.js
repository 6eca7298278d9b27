import { serve } from 'paxon'

/**
 * One of several programs that share state without a server: each has a priest inside. Write a charter, start one
 * program for each of its hosts, here or on other machines, and found the parliament once:
 *
 *     npx --no-install parliament init 127.0.0.1:4701 127.0.0.1:4702 127.0.0.1:4703
 *     node examples/embedded/main.js 127.0.0.1:4701
 *     npx --no-install parliament found --charter charter
 */
const [host, dir] = process.argv.slice(2)

const member = await serve({ charter: './charter', host, dir })
await member.ready()
process.once('SIGTERM', () => member.leave())

const { name } = member.priest
await member.citizen.put(`programs/${name}`, `process ${process.pid}`)
console.log(`${name} takes part`)
