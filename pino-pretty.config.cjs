'use strict'
const { existsSync } = require('node:fs')
const { join } = require('node:path')
const { Transform } = require('node:stream')
const { StringDecoder } = require('node:string_decoder')

/**
 * The settings of `npx pino-pretty` in this folder. They show a log as `parliament logs` does. Where the packages are
 * not installed, the priests' names have no colours.
 */
module.exports = {
  translateTime: 'SYS:HH:MM:ss.l',
  messageFormat: '{if priest}{priest} {end}{msg}',
  hideObject: true,
  ignore: 'pid,hostname',
  ...ownFormat(),
}

function ownFormat() {
  if (!existsSync(join(__dirname, 'node_modules/@paxon'))) return {}
  return require('./packages/parliament/src/output/log-format.ts').prettyOptions()
}

/**
 * Some versions of `docker compose logs` (2.26) put the escape sequence "erase this line" before each line, even into
 * pipes, and no option prevents it. Such a line is not JSON. pino-pretty cannot change lines before it parses them, so
 * this file removes the sequence from its standard input, also if it is split between two chunks.
 */
const ERASE_LINE = '\u001b[2K'

function withoutEraseLine(input) {
  const decoder = new StringDecoder('utf8')
  let rest = ''
  const clean = new Transform({
    transform(chunk, _encoding, done) {
      const text = rest + decoder.write(chunk)
      const end = text.length - partialLength(text)
      rest = text.slice(end)
      done(null, text.slice(0, end).replaceAll(ERASE_LINE, ''))
    },
    flush(done) {
      done(null, rest + decoder.end())
    },
  })
  input.on('error', (error) => clean.destroy(error))
  return Object.assign(input.pipe(clean), { fd: input.fd, isTTY: input.isTTY })
}

/** How many characters at the end of the text may be the beginning of the sequence. */
function partialLength(text) {
  for (let length = ERASE_LINE.length - 1; length > 0; length--)
    if (text.endsWith(ERASE_LINE.slice(0, length))) return length
  return 0
}

const standardInput = process.stdin
let cleanInput = null
Object.defineProperty(process, 'stdin', {
  configurable: true,
  enumerable: true,
  get() {
    cleanInput ??= withoutEraseLine(standardInput)
    return cleanInput
  },
})
