import type { ShellFlags } from '@paxon/wire'

/** The command that this process runs. */
export const runningCommand = {
  /** The client name reported to the priests, such as `parliament lock`. */
  name: 'parliament',
  json: false,
  /** The flags with which another command reaches the same parliament. */
  reach: {} as ShellFlags,
  /** Like `reach`, without the flags that came from environment variables. */
  typedReach: {} as ShellFlags,
  /** A sentence on how many priests were present, set when a call fails for lack of a majority. */
  attendance: null as string | null,
}
