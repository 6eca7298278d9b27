/**
 * Package archive reads what priests (replicas) have written to disk, to show what happened and to check that Paxos was
 * followed. It reads two kinds of file: the ledger (on-disk log of promises, votes and decrees), and the optional
 * messagebook (a log of the protocol messages sent and received). It takes no lock and writes nothing, so the priests
 * may be running. Both kinds can be larger than memory, and are streamed.
 *
 * Most functions take a `Disk` and a folder:
 *
 * - `audit` checks all ledgers of a parliament against each other, and returns an `AuditReport` to print with
 *   `auditProse` or `auditJson`. With `trace` it also runs `replay`, which checks every messagebook line against the
 *   protocol's steps.
 * - `openArchive` and `openBook` open one priest's ledger or messagebook, to print with `ledgerLines` or `bookProse`.
 *   `figure` draws the ballots for one decree number.
 * - `PastStore` replays a ledger to reconstruct earlier states of the key-value store.
 *
 * audit/ checks ledgers, trace/ checks messagebooks, ledger/ and messagebook/ parse or print them, and history/ has
 * `PastStore`.
 *
 * Read audit/audit.ts first, then audit/conditions.ts (B1 to B3) and trace/steps.ts. See also:
 *
 * - docs/internals/AUDIT.md: what each check proves
 * - docs/internals/LEDGER.md and docs/internals/MESSAGEBOOK.md: the file formats
 */
export { type AuditOptions, audit } from './audit/audit.ts'
export { figure } from './audit/figure.ts'
export { CHECKS, type Check, Findings, type Violation } from './audit/findings.ts'
export { type AuditReport, auditJson, auditProse, type PriestReport } from './audit/report.ts'
export type { RollReport } from './audit/roll-tally.ts'
export * from './browser.ts'
export { type LedgerRoll, openArchive, openBook, rollIn } from './folders.ts'
export { type PastChange, PastStore } from './history/past-store.ts'
export { LEDGER_FORMATS, type LedgerFormat, ledgerLines } from './ledger/print-ledger.ts'
export { BOOK_FILE, readBook } from './messagebook/book-file.ts'
export { bookFirst, bookJson, bookProse } from './messagebook/print-book.ts'
export { type BookReading, bookOfTexts } from './messagebook/read-book.ts'
export { type NamedBook, replay } from './trace/replay.ts'
