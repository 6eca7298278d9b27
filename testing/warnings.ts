import { format } from 'node:util'
import { runInThisContext } from 'node:vm'

/**
 * Loaded before each test file: a process warning, `console.warn` or `console.error` fails the test that has caused it,
 * unless that test asserts it. What a file says while it is loaded is printed, such as that a program is missing.
 */

interface Warning {
  /** The code of a process warning, or else its type; `console.warn` or `console.error` for those. */
  readonly code: string
  readonly message: string
}

const unasserted: Warning[] = []

/**
 * Asserts the codes of all warnings since the test began, or since the last call, in their order.
 * @returns their messages
 */
export function expectWarnings(...codes: readonly string[]): string[] {
  const warnings = unasserted.splice(0)
  expect(warnings).toMatchObject(codes.map((code) => ({ code })))
  return warnings.map(({ message }) => message)
}

function emitWarning(warning: string | NodeJS.ErrnoException, how?: unknown, code?: unknown): void {
  const given: { code?: unknown; type?: unknown } = typeof how === 'object' ? { ...how } : { type: how, code }
  const [message, named] = typeof warning === 'string' ? [warning] : [warning.message, warning.code ?? warning.name]
  unasserted.push({ code: String(named ?? given.code ?? given.type ?? 'Warning'), message })
}

const noted =
  (code: string) =>
  (...parts: unknown[]) =>
    void unasserted.push({ code, message: format(...parts) })

/** A test has a copy of `process`. Node's own warnings come from the real one. */
const realProcess: NodeJS.Process = runInThisContext('process')
const printing = { emitWarning: realProcess.emitWarning, console: { warn: console.warn, error: console.error } }

beforeAll(() => {
  process.emitWarning = realProcess.emitWarning = emitWarning
  Object.assign(console, { warn: noted('console.warn'), error: noted('console.error') })
})

afterEach(failAtUnasserted)

afterAll(() => {
  process.emitWarning = realProcess.emitWarning = printing.emitWarning
  Object.assign(console, printing.console)
  failAtUnasserted()
})

function failAtUnasserted(): void {
  const lines = unasserted.splice(0).map(({ code, message }) => `\n[${code}] ${message}`)
  if (lines.length > 0) throw new Error(`Avoid these warnings, or assert them with expectWarnings:${lines.join('')}`)
}
