import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { compose, docker, ROOT, runOutside } from './docker.js'

const IMAGE = 'paxon-example'

const example = (...words) => compose('--file', 'examples/compose/compose.yml', ...words)

/** Runs Compose on the lines of TESTING, with the example's image in place of a build from the git URL. */
async function page(...words) {
  const text = readFileSync(join(ROOT, 'docs/programs/TESTING.md'), 'utf8')
  const [, lines] = /^```yaml\n(services:.*?)^```$/ms.exec(text) ?? assert.fail('TESTING has no compose file.')
  const folder = mkdtempSync(join(tmpdir(), 'paxon-service-'))
  try {
    writeFileSync(join(folder, 'compose.yml'), lines.replace(/build: .*/, `image: ${IMAGE}\n    pull_policy: never`))
    return await compose('--project-name', 'paxon-testing', '--file', join(folder, 'compose.yml'), ...words)
  } finally {
    rmSync(folder, { recursive: true })
  }
}

export const removeService = () => Promise.all([example('down', '-v'), page('down', '-v')])

/** Runs examples/compose and the lines of TESTING, in which `up --listen` is one service beside an app. */
export async function testService() {
  console.log('\nPaxon as a service of an app')
  try {
    if ((await docker('images', '--quiet', IMAGE)) !== '') await docker('rmi', IMAGE)
    await example('up', '--wait', 'paxon')
    assert.equal(
      await docker('inspect', '--format', '{{.Config.Image}}', await example('ps', '--quiet', 'paxon')),
      IMAGE,
    )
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
    await testPage()
  } finally {
    await removeService()
  }
}

/** A counter goes on in a new container. These lines have no health check, so the command waits for the priest. */
async function testPage() {
  const increment = ['paxon', 'increment', 'runs', '--at', 'ws://paxon:4701', '--deadline', '1m']
  const containers = new Set()
  for (const runs of ['1', '2']) {
    await page('up', '--detach', '--force-recreate')
    containers.add(await page('ps', '--quiet', 'paxon'))
    assert.equal(await page('exec', '-T', 'paxon', ...increment), runs)
  }
  assert.equal(containers.size, 2)
}
