import type { ShellFlags } from '@paxon/wire'

/** The command that this process runs. */
export const runningCommand = {
  /** What its connections call themselves at the priests, such as `parliament lock`. */
  name: 'parliament',
  /** Whether it prints JSON. */
  json: false,
  /** The flags with which another command reaches the same parliament. */
  reach: {} as ShellFlags,
  /** The same without those that the environment gives. */
  typedReach: {} as ShellFlags,
  /** Who was present after a call had failed for lack of a majority, as a sentence. */
  attendance: null as string | null,
}
