/**
 * Reads the ledgers and messagebooks of priests, which may be running. `audit/` checks ledgers, `trace/` replays
 * messagebooks against the protocol, `ledger/` and `messagebook/` print them, and `history/` tells what keys were.
 */
export { type AuditOptions, audit } from './audit/audit.js'
export { figure } from './audit/figure.js'
export { CHECKS, type Check, Findings, type Violation } from './audit/findings.js'
export { type AuditReport, auditJson, auditProse, type PriestReport } from './audit/report.js'
export type { RollReport } from './audit/roll-tally.js'
export * from './browser.js'
export { type LedgerRoll, openArchive, openBook, rollIn } from './folders.js'
export { type PastChange, PastStore } from './history/past-store.js'
export { LEDGER_FORMATS, type LedgerFormat, ledgerLines } from './ledger/print-ledger.js'
export { BOOK_FILE, readBook } from './messagebook/book-file.js'
export { bookFirst, bookJson, bookProse } from './messagebook/print-book.js'
export { type BookReading, bookOfTexts } from './messagebook/read-book.js'
export { type NamedBook, replay } from './trace/replay.js'
