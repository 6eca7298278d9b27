const UNITS = ['B', 'KiB', 'MiB', 'GiB']

/** A size for people, such as `1.5 KiB` or `20 MiB`. It rounds down, so that it promises no room that is not there. */
export function sizeText(bytes: number): string {
  const power = Math.max(
    0,
    UNITS.findLastIndex((_, place) => bytes >= 1_024 ** place),
  )
  const amount = bytes / 1_024 ** power
  // A limit of 1100 MiB must not look like one of 1024.
  if (power > 1 && amount < 10 && Number.isInteger(amount * 1_024) && !Number.isInteger(amount * 10))
    return `${amount * 1_024} ${UNITS[power - 1]}`
  return `${amount < 10 ? Math.floor(amount * 10) / 10 : Math.floor(amount)} ${UNITS[power]}`
}
