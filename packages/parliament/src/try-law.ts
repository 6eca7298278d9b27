import { writeSync } from 'node:fs'
import { isDefinedLaw } from '@paxon/law'
import { lawFrom } from './settings/law-module.js'

// The child process in which `checkLaw` loads a law. It writes its result to file descriptor 3, since the law may print
// to stdout and stderr.
const ANSWER_FD = 3
const [, , file = ''] = process.argv
process.stdin.on('close', () => process.exit()).resume()
const found = await lawFrom(file).then(
  (law) => ({ isDefined: isDefinedLaw(law) }),
  (error: unknown) => ({ why: error instanceof Error ? error.message : String(error) }),
)
writeSync(ANSWER_FD, JSON.stringify(found))
process.exit()
