const UNITS = ['B', 'KiB', 'MiB', 'GiB']

/** A size for people, such as `1.5 KiB` or `20 MiB`. It rounds down, so that it promises no room that is not there. */
export function sizeText(bytes: number): string {
  const power = Math.max(
    0,
    UNITS.findLastIndex((_, place) => bytes >= 1_024 ** place),
  )
  const amount = bytes / 1_024 ** power
  return `${amount < 10 ? Math.floor(amount * 10) / 10 : Math.floor(amount)} ${UNITS[power]}`
}
