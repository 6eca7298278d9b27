/** @typedef {import('paxon/client').Citizen} Citizen */

const PREFIX = 'ageing/'
const LARGE = 'x'.repeat(1_000_000)
const CLIENTS = 4

/**
 * One round of what programs do to a parliament: short-lived clients write 8 MB in small and large values, with TTLs
 * and under locks. The round deletes its keys.
 * @param {() => Citizen} connect gives a new client
 */
export async function liveAWhile(connect) {
  await Promise.all(Array.from({ length: CLIENTS }, (_, place) => visit(connect(), `${PREFIX}${place}/`)))
}

/** @param {Citizen} citizen @param {string} folder */
async function visit(citizen, folder) {
  try {
    const numbers = Array.from({ length: 50 }, (_, number) => number)
    await Promise.all(numbers.map((number) => citizen.put(`${folder}small/${number}`, `${number}`)))
    await Promise.all(numbers.map((number) => citizen.put(`${folder}due/${number}`, '', { ttlMs: 1_000 })))
    await citizen.lock(`${PREFIX}lock`, async (lock) => {
      await citizen.increment(`${folder}count`)
      await citizen.put(`${folder}large`, LARGE, { lock })
    })
    await citizen.put(`${folder}large`, LARGE)
    await citizen.deletePrefix(folder)
  } finally {
    citizen.close()
  }
}
