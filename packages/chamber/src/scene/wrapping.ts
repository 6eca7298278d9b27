/**
 * Breaks a text into rows, after a space where it can, since SVG does not. If the text needs more than `rowsMax` rows,
 * the last one ends in an ellipsis.
 */
export function wrapped(text: string, rowsMax: number, fits: (row: string) => boolean): string[] {
  const letters = [...text]
  if (letters.length <= 1 || fits(text)) return [text]
  const end = rowsMax === 1 ? '…' : ''
  let [fitting, tooMany] = [1, letters.length]
  while (tooMany - fitting > 1) {
    const count = (fitting + tooMany) >> 1
    if (fits(letters.slice(0, count).join('') + end)) fitting = count
    else tooMany = count
  }
  const most = letters.slice(0, fitting).join('')
  if (rowsMax === 1) return [most.trimEnd() + end]
  const row = text.slice(0, text.lastIndexOf(' ', most.length) + 1) || most
  return row === text ? [row] : [row, ...wrapped(text.slice(row.length), rowsMax - 1, fits)]
}
