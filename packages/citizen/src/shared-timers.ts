import type { Clock } from '@paxon/messenger'

/** Timers of at least this length may be late by up to one slot, ms. */
const LONG_MS = 250
const SLOT_MS = 10

interface Slot {
  /** By the functions that cancel them. */
  readonly calls: Map<() => void, () => void>
  stop: () => void
}

/**
 * Lets long timers that end at about the same time share one timer of the clock. Each client sets several a second,
 * and they live too long for a cheap collection, so in a process with many clients they cost more than the frames.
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
      // One has thrown, and the program may go on all the same.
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
