import { samplesOf } from '../../../../testing/scrape.ts'
import { Terminal } from './terminal.ts'

const terminal = Terminal.forEachTest()

/** Starts one priest. @returns a function that reads the age of the last backup from its metrics */
async function start(...flags: string[]) {
  const up = terminal.start(['up', '--priests', '1', '--port', '0', '--json', ...flags])
  const { host } = new URL(JSON.parse(await up.line('ready')).priests[0].url)
  return async () => samplesOf(await (await fetch(`http://${host}/metrics`)).text()).paxon_backup_age_seconds
}

test('the priests learn of a backup once it is in a file, and not of one that failed or went to stdout', async () => {
  const age = await start()
  await terminal.json(['put', 'large', 'x'.repeat(100_000)])
  expect(await terminal.run(['backup'], { shell: '"$0" "$@" > /dev/null' })).toMatchObject({ code: 0 })
  expect(await terminal.run(['backup', '--to', 'cut'], { shell: 'ulimit -f 50; "$0" "$@"' })).toMatchObject({ code: 1 })
  expect(await age()).toBeUndefined()
  const began = Date.now()
  expect(await terminal.run(['backup', '--to', 'backups', '--keep', '2'])).toMatchObject({ code: 0 })
  expect(await age()).toBeLessThanOrEqual((Date.now() - began) / 1_000)
})

test('while the feature level is held at 10, a backup is made without a report or a warning', async () => {
  const age = await start('--hold-level', '10')
  const { code, stderr } = await terminal.run(['backup', '--to', 'last'])
  expect([code, stderr]).toEqual([0, expect.stringMatching(/^backed up [^\n]*\n$/)])
  expect(await age()).toBeUndefined()
})
