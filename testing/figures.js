/** @param {number[]} values not empty @param {number} part from 0 to 1 */
export function quantile(values, part) {
  const sorted = values.toSorted((a, b) => a - b)
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * part))]
}

/** @param {number[]} values not empty */
export const median = (values) => quantile(values, 0.5)

export const whole = (value) => Math.round(value).toLocaleString('en-US')

/** @param {string[]} head @param {string[][]} rows */
export const markdown = (head, rows) =>
  [head, null, ...rows]
    .map((cells) => (cells === null ? `${'|---'.repeat(head.length)}|` : `| ${cells.join(' | ')} |`))
    .join('\n')
