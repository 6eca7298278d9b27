import { parentPort, workerData } from 'node:worker_threads'
import { Citizen } from 'paxon/client'

const TTL_MS = 1_000
const { at, coins } = workerData
const ada = await Citizen.connect({ at })
const { token } = await ada.acquire('purse', { ttlMs: TTL_MS })
parentPort.postMessage('holds the lock')

// Freeze the whole thread, as when a laptop sleeps. No timer runs, so ada cannot notice losing the lock.
Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 4 * TTL_MS)

parentPort.postMessage({ coins: coins - 10, token })
ada.close()
