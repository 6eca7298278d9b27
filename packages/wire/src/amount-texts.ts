const UNITS = ['B', 'KiB', 'MiB', 'GiB']

/** Formats a size, such as `1.5 KiB` or `20 MiB`. It rounds down, so that it never overstates free space. */
export function sizeText(bytes: number): string {
  const power = Math.max(
    0,
    UNITS.findLastIndex((_, place) => bytes >= 1_024 ** place),
  )
  const amount = bytes / 1_024 ** power
  // Use the smaller unit where that is exact, or a limit of 1100 MiB would print as 1 GiB.
  if (power > 1 && amount < 10 && Number.isInteger(amount * 1_024) && !Number.isInteger(amount * 10))
    return `${amount * 1_024} ${UNITS[power - 1]}`
  return `${amount < 10 ? Math.floor(amount * 10) / 10 : Math.floor(amount)} ${UNITS[power]}`
}

/** Formats a time span, such as `90 s` or `3 h`. It rounds down. */
export function timeText(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1_000))
  if (seconds < 120) return `${seconds} s`
  if (seconds < 7_200) return `${Math.floor(seconds / 60)} min`
  return seconds < 172_800 ? `${Math.floor(seconds / 3_600)} h` : `${Math.floor(seconds / 86_400)} days`
}

/** Formats a count with its noun, such as `1 key` or `2 keys`. */
export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`
