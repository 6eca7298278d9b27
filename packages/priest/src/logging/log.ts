/** The logger that a priest writes to, such as a pino logger. `fields.event` is a stable event name. */
export interface Log {
  debug(fields: Readonly<Record<string, unknown>>, text: string): void
  info(fields: Readonly<Record<string, unknown>>, text: string): void
  warn(fields: Readonly<Record<string, unknown>>, text: string): void
  error(fields: Readonly<Record<string, unknown>>, text: string): void
  /** Whether messages of this level are written at all. Without this method nothing is logged at `debug`. */
  isLevelEnabled?(level: string): boolean
}

const nothing = () => {}
export const silentLog: Log = { debug: nothing, info: nothing, warn: nothing, error: nothing }
