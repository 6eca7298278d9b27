import { RANGES_LEVEL } from '@paxon/law'
import { utf8 } from './bytes.ts'
import type { TurnRequest } from './citizen-messages.ts'
import { TURN_BYTES_MAX, TURN_KEYS_MAX, TURN_RANGES_MAX, WIDE_TURN_KEYS_MAX } from './limits.ts'

/**
 * Cuts a request for a turn to what every priest of a feature level accepts, and keeps the last keys and ranges. Below
 * level 11 a priest may close the connection over which a larger one arrives, even that of the priest that forwards it.
 */
export function fitTurn({ keys, ranges = [], ...rest }: TurnRequest, level: number): TurnRequest {
  if (level < RANGES_LEVEL) return { ...rest, keys: keys.slice(-TURN_KEYS_MAX) }
  let room = TURN_BYTES_MAX
  const lastOf = <T>(all: readonly T[], countMax: number): T[] => {
    const last = all.slice(-countMax)
    const tooMuch = last.findLastIndex((each) => {
      room -= utf8(JSON.stringify(each)).length + 1
      return room < 0
    })
    return last.slice(tooMuch + 1)
  }
  return {
    ...rest,
    ...(ranges.length > 0 && { ranges: lastOf(ranges, TURN_RANGES_MAX) }),
    keys: lastOf(keys, WIDE_TURN_KEYS_MAX),
  }
}
