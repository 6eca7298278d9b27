/**
 * The entry point for browsers (condition `browser` in package.json): parsing and printing of messagebook lines. Must
 * not import Node modules.
 */
export { bookDecreeText as text, lineProse } from './messagebook/print-book.ts'
export {
  type BookDecree,
  type BookLine,
  type EnteredLine,
  type MessageLine,
  type NumberedDecree,
  parseLine,
  type RollLine,
} from './messagebook/read-book.ts'
export { startOf } from './text.ts'
