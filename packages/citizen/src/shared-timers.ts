import type { Clock } from '@paxon/messenger'

/** Timers of at least this many ms are coalesced, and may fire up to `SLOT_MS` late. */
const LONG_MS = 250
const SLOT_MS = 10

interface Slot {
  /** The slot's callbacks, keyed by their cancel functions. */
  readonly calls: Map<() => void, () => void>
  stop: () => void
}

/**
 * Returns a clock that merges long timers which expire at about the same time. Each client sets several such timers per
 * second. In a process with many clients, garbage-collecting them would otherwise cost more than the network traffic.
 */
export function withSharedTimers(clock: Clock): Clock {
  const slots = new Map<number, Slot>()

  function fire(slot: Slot): void {
    try {
      for (const [cancel, call] of slot.calls) {
        slot.calls.delete(cancel)
        call()
      }
    } finally {
      // If a callback threw, still run the remaining ones, since the program may survive the exception.
      if (slot.calls.size > 0) slot.stop = clock.after(0, () => fire(slot))
    }
  }

  function open(at: number, ms: number): Slot {
    const slot: Slot = {
      calls: new Map(),
      stop: clock.after(ms, () => {
        slots.delete(at)
        fire(slot)
      }),
    }
    slots.set(at, slot)
    return slot
  }

  return {
    ...clock,
    after(ms, call) {
      if (ms < LONG_MS) return clock.after(ms, call)
      const now = clock.now()
      const at = Math.ceil((now + ms) / SLOT_MS)
      const slot = slots.get(at) ?? open(at, at * SLOT_MS - now)
      const cancel = () => {
        if (!slot.calls.delete(cancel) || slot.calls.size > 0) return
        slots.delete(at)
        slot.stop()
      }
      slot.calls.set(cancel, call)
      return cancel
    },
  }
}
