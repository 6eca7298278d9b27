/**
 * The package in browsers, which the condition `browser` of package.json names: the lines of a messagebook. Nothing
 * here may import anything of Node's.
 */
export { bookDecreeText as text, lineProse } from './messagebook/print-book.js'
export {
  type BookDecree,
  type BookLine,
  type EnteredLine,
  type MessageLine,
  type NumberedDecree,
  parseLine,
  type RollLine,
} from './messagebook/read-book.js'
