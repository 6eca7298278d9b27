import assert from 'node:assert/strict'
import { compose, runOutside } from './docker.js'

const example = (...words) => compose('--file', 'examples/compose/compose.yml', ...words)

export const removeService = () => example('down', '-v')

/** Runs examples/compose, in which `up --listen` is one service beside an app. */
export async function testService() {
  console.log('\nPaxon as a service of an app')
  try {
    await example('up', '--wait', 'paxon')
    assert.equal(await example('run', '--rm', 'app'), 'this is run 1')
    await example('kill', 'paxon')
    await example('up', '--wait', '--force-recreate', 'paxon')
    assert.equal(await example('run', '--rm', 'app'), 'this is run 2')
    assert.equal((await runOutside('get', 'runs', '--at', 'ws://127.0.0.1:4701')).value, '2')
    assert.equal(await example('exec', '-T', 'paxon', 'paxon', 'get', 'runs'), '2')
    const urls = [
      'http://paxon:4701/v1/keys/runs',
      'http://paxon-example-paxon-1:4701/v1/keys/runs',
      'http://paxon:4700/',
    ]
    const program = `for (const url of ${JSON.stringify(urls)})
      console.log(await fetch(url).then(({ status }) => status, ({ cause }) => cause.code))`
    const answers = await example('run', '--rm', '--entrypoint', 'node', 'app', '--input-type=module', '-e', program)
    assert.deepEqual(answers.split('\n'), ['200', '403', 'ECONNREFUSED'])
  } finally {
    await removeService()
  }
}
