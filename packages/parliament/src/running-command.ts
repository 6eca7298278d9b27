/** What the connections of this process call themselves at the priests, such as `parliament lock`. */
export const runningCommand = { name: 'parliament' }
