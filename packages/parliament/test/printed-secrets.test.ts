import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { pino } from 'pino'
import { God, Island, Priest } from '../src/library.ts'
import { islandEnvironment } from '../src/settings/god.ts'

const secret = 'open Sesame, please'
const dir = mkdtempSync(join(tmpdir(), 'paxon-printed-'))
afterAll(() => rmSync(dir, { recursive: true }))

function expectNoSecretIn(made: object): void {
  const lines = [inspect({ made }, { depth: null })]
  pino({}, { write: (line) => lines.push(line) }).info({ made })
  expect(lines.map((line) => line.includes('Sesame'))).toEqual([false, false])
}

test('a program that logs a Priest, as in what serve returns, or a God prints no secret', () => {
  expectNoSecretIn(new Priest({ name: 'alpha', dir, secret }))
  expectNoSecretIn(new God({ names: [], secret }))
})

test('nor does one that logs an Island', async () => {
  const logger = pino({ enabled: false })
  const island = new Island({
    ...islandEnvironment(),
    dir,
    size: 1,
    port: 0,
    restarts: false,
    launch: null,
    logger,
    secret,
  })
  try {
    expectNoSecretIn(island)
  } finally {
    await island.leave()
  }
})
