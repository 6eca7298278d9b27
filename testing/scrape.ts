/** The values of a text in the format of Prometheus, by name and labels as the text has them. */
export const samplesOf = (text: string): Record<string, number> =>
  Object.fromEntries(
    [...text.matchAll(/^(\w\S*) (\S+)$/gm)].map(([, series, value]) => [
      series,
      Number(value?.replace('Inf', 'Infinity')),
    ]),
  )
