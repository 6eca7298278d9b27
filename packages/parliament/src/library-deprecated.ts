/** The same as `library-deprecated-browser.ts`, for the names that only Node has. */

export {
  /** @deprecated */ type ChamberFacts,
  /** @deprecated */ type ChamberOptions,
  /** @deprecated */ chamberPages,
  /** @deprecated */ FOUNDING_BEAT_MS,
  /** @deprecated */ HELLO_MS,
  /** @deprecated */ hasGod,
  /** @deprecated */ ISLAND_PORT,
  /** @deprecated */ ISLAND_SIZE,
  /** @deprecated */ LEAVE_MS,
  /** @deprecated */ type Pages,
  /** @deprecated */ PRESENCE_MS,
  /** @deprecated */ PRIEST_CHANGES,
  /** @deprecated */ type PriestChange,
} from '@paxon/god'
export {
  /** @deprecated */ nodeMac,
} from '@paxon/messenger'
export {
  /** @deprecated */ type BookFile,
  /** @deprecated */ type Environment,
  /** @deprecated */ EXIT_INVARIANT,
  /** @deprecated */ EXIT_LEDGER,
  /** @deprecated */ FORWARDED_HEAD_BYTES,
  /** @deprecated */ FORWARDED_REPLIES,
  /** @deprecated */ GodLink,
  /** @deprecated */ type GodLinkOptions,
  /** @deprecated */ type LoopListener,
  /** @deprecated */ type LoopOptions,
  /** @deprecated */ lawObjection,
  /** @deprecated */ MemoryNote,
  /** @deprecated */ type PeerSender,
  /** @deprecated */ PriestLoop,
  /** @deprecated */ REQUEST_LIMITS,
  /** @deprecated */ type RequestLimits,
  /** @deprecated */ type Stopped,
  /** @deprecated */ type StoppedNote,
  /** @deprecated */ silentLog,
  /** @deprecated */ stoppedFile,
  /** @deprecated */ TICK_MS,
} from '@paxon/priest'
