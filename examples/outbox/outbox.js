import { setTimeout as pause } from 'node:timers/promises'

/** Both prefixes have the same length, so a mail can be set aside even at a full quota. */
const UNSENT = 'mail/unsent/'
const FAILED = 'mail/failed/'

/** How often the leader looks for new mails. */
const POLL_MS = 1_000
/** While the mail server or Paxon fails, the whole sender pauses, twice as long each time. */
const PAUSE_MS = { first: 1_000, max: 60_000 }
/** A mail that fails at a working server rests this long after each failure. The fifth failure sets it aside. */
const RESTS_MS = [30_000, 120_000, 480_000, 1_920_000]

/**
 * Sends the mails under `mail/unsent/` until `signal` aborts. Call it on every instance, and one at a time sends.
 * @param transport of nodemailer, or anything else with its `sendMail` and `verify`. Both need a timeout.
 * @param toMessage makes the argument of `sendMail` from a stored value
 */
export async function runOutbox(citizen, { transport, toMessage = JSON.parse, signal }) {
  const sender = new Sender(citizen, transport, toMessage)
  await citizen.lead('mail/leader', (lock) => sender.lead(lock), { signal, onError: console.error })
}

/** Puts the mails under `mail/failed/` back. Each goes to all of its recipients, also to those who already have it. */
export async function sendAgain(citizen) {
  for await (const { key, value, version } of entriesOf(citizen, FAILED)) {
    const unsent = key.replace(FAILED, UNSENT)
    // If a condition fails, somebody has just changed or removed this mail, or a newer one waits under its key.
    const conditions = [
      { key, version },
      { key: unsent, is: null },
    ]
    await citizen.transact({ if: conditions, then: [{ delete: key }, { put: unsent, value }] })
  }
}

class Sender {
  /** What is known of the mails that are still stored, by key. It is in memory, since a full quota refuses writes. */
  #notes = new Map()
  #pauseMs = PAUSE_MS.first

  constructor(citizen, transport, toMessage) {
    this.citizen = citizen
    this.transport = transport
    this.toMessage = toMessage
  }

  async lead(lock) {
    while (!lock.signal.aborted) {
      try {
        await this.#deliverAll(lock)
        await sleep(POLL_MS, lock.signal)
      } catch (error) {
        await this.#backOff(error, lock)
      }
    }
  }

  async #deliverAll(lock) {
    const gone = new Set(this.#notes.keys())
    let hasFailed = false
    for await (const { key, version } of entriesOf(this.citizen, UNSENT, { values: false })) {
      if (lock.signal.aborted) return
      gone.delete(key)
      const note = this.#noteOf(key, version)
      if (performance.now() < note.restsUntil) continue
      try {
        await this.#deliver(key, note, lock)
        this.#pauseMs = PAUSE_MS.first
      } catch (error) {
        // The next mail has its turn after the pause, so none can hold up the others for ever.
        hasFailed = true
        await this.#backOff(error, lock)
      }
    }
    for (const key of gone) this.#notes.delete(key)
    if (!hasFailed) this.#pauseMs = PAUSE_MS.first
  }

  #noteOf(key, version) {
    if (this.#notes.get(key)?.version !== version)
      this.#notes.set(key, { version, failures: 0, restsUntil: 0, outcome: null })
    return this.#notes.get(key)
  }

  async #deliver(key, note, lock) {
    const { value, version } = await this.citizen.get(key)
    if (version !== note.version || lock.signal.aborted) return
    // The note keeps the outcome, so if the transaction below fails, the next round repeats only that.
    note.outcome ??= await this.#send(key, value, note)
    if (note.outcome === null) return
    const steps = [{ delete: key }]
    if (note.outcome === 'failed') steps.push({ put: key.replace(UNSENT, FAILED), value })
    // If the condition fails, a new mail has replaced this one, and the next round sends it.
    await this.citizen.transact({ if: [{ key, version }], then: steps }, { lock })
    this.#notes.delete(key)
  }

  /**
   * @returns 'sent', 'failed', or null if the mail is to be tried again
   * @throws if the mail server does not work
   */
  async #send(key, value, note) {
    try {
      const result = await this.transport.sendMail(await this.toMessage(value))
      // nodemailer succeeds as soon as the server accepts one recipient. Another transport may return nothing.
      const rejected = result?.rejected ?? []
      if (rejected.length === 0) return 'sent'
      console.error(`${key} is set aside, because the server took it for all but ${rejected.join(', ')}.`)
      return 'failed'
    } catch (error) {
      if (!isRefusal(error)) return await this.#countFailure(key, note, error)
      console.error(`${key} is set aside, because it was refused:`, error)
      return 'failed'
    }
  }

  async #countFailure(key, note, error) {
    // A slow mail and a frozen server give the same error. `verify` throws in the second case, so no mail is blamed.
    await this.transport.verify()
    const restMs = RESTS_MS[note.failures++]
    if (restMs === undefined) {
      console.error(`${key} is set aside after ${note.failures} failures:`, error)
      return 'failed'
    }
    console.error(`${key} is tried again in ${restMs / 1_000} s:`, error)
    note.restsUntil = performance.now() + restMs
    return null
  }

  async #backOff(error, lock) {
    console.error(`The outbox pauses for ${this.#pauseMs / 1_000} s:`, error)
    await sleep(this.#pauseMs, lock.signal)
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS.max)
  }
}

/** Whether this mail can never be sent. A code below 500 may pass, and an error about the sender concerns all mails. */
function isRefusal(error) {
  const { code, command, message, responseCode = 500 } = error ?? {}
  const isAboutSender = command === 'MAIL FROM' || /sender/i.test(message)
  return ['EENVELOPE', 'EMESSAGE'].includes(code) && responseCode >= 500 && !isAboutSender
}

/** Reads each page from the present state, since a priest may not keep the snapshot of a `list` for a slow loop. */
async function* entriesOf(citizen, prefix, options) {
  for (let from = prefix; from !== null; ) {
    const { entries, next } = await citizen.page({ prefix, from }, options)
    yield* entries
    from = next
  }
}

/** Ends early if the signal aborts. */
function sleep(ms, signal) {
  return pause(ms, null, { signal }).catch(() => {})
}
