/** How many of the last log lines a failure report shows. */
const LAST_LINES = 60

/**
 * Records a run as a hash and as a log. The hash covers each action with its time, each frame between priests, each
 * applied decree and each answer to a citizen, so runs that made the same decisions have the same hash. The log is not
 * hashed, so its lines can be reworded freely.
 */
export class Trace {
  private readonly onLine: ((line: string) => void) | null
  private readonly number = new DataView(new ArrayBuffer(8))
  private readonly lines: string[] = []
  private high = 0x9e3779b9
  private low = 0x85ebca6b

  /** @param onLine is called with each log line as it is written */
  constructor(onLine: ((line: string) => void) | null) {
    this.onLine = onLine
  }

  /** The hash of everything added until now, as 16 hex digits. */
  get hash(): string {
    return [this.high, this.low].map((word) => (word >>> 0).toString(16).padStart(8, '0')).join('')
  }

  get lastLines(): readonly string[] {
    return this.lines
  }

  add(value: number): void {
    this.number.setFloat64(0, value)
    this.mix(this.number.getInt32(0))
    this.mix(this.number.getInt32(4))
  }

  addText(text: string): void {
    for (let i = 0; i < text.length; i++) this.mix(text.charCodeAt(i))
  }

  /** @param who the host that the line is about, or `*` for the simulator itself */
  log(timeMs: number, who: string, text: string): void {
    const line = `${timeMs.toFixed(1).padStart(9)} ${who.padEnd(7)} ${text}`
    this.lines.push(line)
    if (this.lines.length > LAST_LINES) this.lines.shift()
    this.onLine?.(line)
  }

  private mix(word: number): void {
    this.high = Math.imul(this.high ^ word, 0x01000193)
    this.low = Math.imul(this.low ^ word ^ (this.high >>> 15), 0x5bd1e995) + 1
  }
}
