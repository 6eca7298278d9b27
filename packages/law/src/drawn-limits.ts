/** Returns the value that the limit `name` is to have. `value` is its current one. */
export type Draw = (name: string, value: number) => number

const redraws: ((draw: Draw) => void)[] = []

/**
 * Registers a module's limits, which it declares with `let`, so that the simulator can make them small enough for a
 * short run to reach. Nothing else assigns them. Read such a limit where it is used: a copy made at load time would
 * keep the value of production.
 */
export function drawable(redraw: (draw: Draw) => void): void {
  redraws.push(redraw)
}

/**
 * Gives the named limits other values for all priests and clients of this process.
 * @returns a function that puts the former values back
 */
export function setLimits(values: Readonly<Record<string, number>>): () => void {
  const before: Record<string, number> = {}
  for (const redraw of redraws)
    redraw((name, value) => {
      before[name] = value
      return values[name] ?? value
    })
  return () => void setLimits(before)
}
