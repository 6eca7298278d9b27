// For `node --import`: the answers to writes come late, after the events of these writes, as they may through a
// follower. A program that closes its citizen before then fails, as it would now and then without this file.
import { setTimeout as pause } from 'node:timers/promises'
import { Citizen, ParliamentError } from 'paxon/client'

const LATE_MS = 100
const closed = new WeakSet()

const { close } = Citizen.prototype
Citizen.prototype.close = function () {
  closed.add(this)
  close.call(this)
}

for (const name of ['put', 'delete', 'cas', 'increment', 'transact']) {
  const write = Citizen.prototype[name]
  Citizen.prototype[name] = async function (...given) {
    const answer = await write.apply(this, given)
    await pause(LATE_MS)
    if (closed.has(this)) throw new ParliamentError('CLOSED', `closed before ${name} was answered`, 'unknown')
    return answer
  }
}
