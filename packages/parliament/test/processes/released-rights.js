// What the client library of a release may do with limited rights, see limited-rights.ts:
// node released-rights.js MODULE SECRET URL
// Prints the outcome of each call as JSON. The secret may read cfg/ and write billing/.
const [module, secret, at] = process.argv.slice(2)
const { Citizen } = await import(module)
const citizen = new Citizen({ at, secret, learn: false, deadlineMs: 20_000 })
const utf8 = (text) => new TextEncoder().encode(text)

const CALLS = {
  put: (key) => citizen.put(key, '1'),
  cas: (key) => citizen.cas(key, { if: '1', to: '2' }),
  delete: (key) => citizen.delete(key),
  propose: (key) => citizen.propose(utf8(`{"op":"put","key":"billing/k","value":"","key":"${key}"}`)),
  inquire: (key) => citizen.inquire(utf8(`{"op":"get","key":"${key}"}`)),
  'get linearizable': (key) => citizen.get(key),
  'get decree': (key) => citizen.get(key, { level: 'decree' }),
  'get local': (key) => citizen.get(key, { level: 'local' }),
  'get at-least': (key) => citizen.get(key, { atLeast: 1 }),
  transact: (key) => citizen.transact({ then: [], else: [{ delete: key }] }),
  update: (key) => citizen.update(key, () => '3'),
  lock: (name) => citizen.lock(name, () => {}),
  lockStatus: (name) => citizen.lockStatus(name),
  page: (prefix) => citizen.page({ prefix }),
  watch: (prefix) => citizen.watch({ prefix }).next(),
  'watch after': async (key) => {
    // For a decree that this citizen has not seen, the library reads the key "-", which the rights do not allow.
    const { decree } = await citizen.put('billing/k', '4')
    const fresh = new Citizen({ at, secret, learn: false, deadlineMs: 20_000 })
    const event = fresh.watch({ key }, { after: decree }).next()
    event.catch(() => {})
    await fresh.get('billing/k')
    await citizen.put('billing/k', '5')
    await event
  },
  limitMemory: () => citizen.limitMemory(2 ** 26),
  backup: () => citizen.backup().next(),
  status: () => citizen.status(),
}

const outcomes = {}
for (const [name, call] of Object.entries(CALLS)) {
  if (!(name.split(' ')[0] in citizen)) continue
  outcomes[name] = []
  for (const key of name === 'watch after' ? ['billing/k', 'shop/k'] : ['billing/k', 'cfg/k', 'shop/k'])
    outcomes[name].push(
      await call(key).then(
        () => 'allowed',
        ({ code, outcome }) => `${code} ${outcome}`,
      ),
    )
}
console.log(JSON.stringify(outcomes))
process.exit(0)
