// A service with the client library of a release, see accounts.long.test.ts:
// node released-account.js MODULE OPTIONS
// Each line of its input is a call as JSON, such as [1,"put","a","1"]. It prints how each one ends.
import { createInterface } from 'node:readline'

const [module, options] = process.argv.slice(2)
const { Citizen } = await import(module)
const { url, ...more } = JSON.parse(options)
const citizen = url === undefined ? new Citizen(more) : new Citizen(url, more)

createInterface(process.stdin).on('line', async (line) => {
  const [id, method, ...args] = JSON.parse(line)
  const [owner, name] = method.startsWith('accounts.') ? [citizen.accounts, method.split('.')[1]] : [citizen, method]
  const ended = await owner[name](...args).then(
    (result) => ({ value: result.value }),
    ({ code, message }) => ({ code, message }),
  )
  console.log(JSON.stringify({ id, ...ended }))
})
