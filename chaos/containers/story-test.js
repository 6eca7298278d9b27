import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual, stripVTControlCharacters } from 'node:util'
import { eventually } from '../../testing/eventually.js'
import { bound } from '../bounds.js'
import { OUTPUT_BYTES_MAX } from '../ledgers.js'
import { compose, docker, logOf, ROOT } from './docker.js'

/** What a new user does: start everything from a clone, kill containers, and read the logs. */
const PRIESTS = ['alpha', 'beta', 'gamma', 'delta', 'epsilon']
const CITIZENS = ['ada', 'bob']
export const WITH_CITIZENS = ['--profile', 'citizens']
/** After a kill the priests must have logged it within this time. Citizens write only every few seconds. */
const TOLD_MS_MAX = bound(3_000)
/** How long the test waits for a line, also of a process that has yet to start. What counts is the time in the line. */
const SEEN_MS_MAX = 120_000
/** Of each container, if a line does not come. */
const SHOWN_LINES = 10

const containerOf = (name) => `parliament-${name}-1`

/** Builds the image as the first `docker compose up` does, which must print no error and ask no registry for it. */
export async function testFirstStart() {
  if ((await docker('images', '--quiet', 'paxon-parliament')) !== '') await docker('rmi', '--force', 'paxon-parliament')
  const words = ['compose', ...WITH_CITIZENS, 'up', '--no-start']
  const { status, stdout, stderr } = spawnSync('docker', words, { cwd: ROOT, maxBuffer: OUTPUT_BYTES_MAX })
  if (status !== 0) throw new Error(`The first start failed:\n${stdout}\n${stderr}`)
  const complaints = `${stdout}\n${stderr}`.split('\n').filter((line) => /error|warn|pulling|denied/i.test(line))
  if (complaints.length > 0) throw new Error(`The first start complained:\n${complaints.join('\n')}`)
  console.log('\nThe first start builds the image, and prints no error')
}

/** Kills a follower, the president and one more, and reads from the logs alone what has happened. */
export async function testStory() {
  console.log('\nThe logs tell the story')
  const start = { from: 0, limit: Number.POSITIVE_INFINITY }
  // As on a slow machine, the founding comes later than the clients' deadline.
  await compose(...WITH_CITIZENS, 'up', '--wait', ...CITIZENS)
  await assert.rejects(compose('exec', '-T', 'alpha', 'parliament', 'get', 'colour', '--deadline', '4s'))
  await compose(...WITH_CITIZENS, 'up', '--wait')
  await eachLogs(CITIZENS, start, { event: 'written' })
  const early = (await linesOf(CITIZENS, start)).find(({ code }) => code === 'UNFOUNDED')
  if (early !== undefined) throw new Error(`A client has not waited for the founding: ${JSON.stringify(early)}`)
  await oneLogs(CITIZENS, start, { event: 'lock taken' })
  await oneLogs(['god'], start, { event: 'works' })
  const errors = (await linesOf([...PRIESTS, ...CITIZENS, 'god'], start)).filter(({ level }) => level >= 50)
  if (errors.length > 0) throw new Error(`The start logged an error: ${JSON.stringify(errors[0])}`)

  const follower = (await president(PRIESTS)) === 'alpha' ? 'beta' : 'alpha'
  const four = without(PRIESTS, follower)
  const first = await kill(follower)
  await eachLogs(four, first, { event: 'peer absent', peer: follower, present: 4, seats: 5, majority: 3, level: 30 })
  await oneLogs(four, later(first), { event: 'decree passed', kind: 'put', voted: four, notVoted: [follower] })

  const leader = await president(four)
  const three = without(four, leader)
  const second = await kill(leader)
  await eachLogs(three, second, { event: 'peer absent', peer: leader, present: 3, majority: 3, level: 40 })
  const { ballot, priest } = await oneLogs(three, second, { event: 'presides' })
  await eachLogs(three, second, { event: 'promises', ballot, peer: priest })
  for (const event of ['stood', 'takes over']) await oneLogs([priest], second, { event, ballot })
  await oneLogs([priest], second, { event: 'quorum', ballot, quorum: three })
  await oneLogs([priest], second, { event: 'decree passed', ballot, voted: three })
  await eachLogs(without(three, priest), second, { event: 'hears', ballot })
  await eachLogs(CITIZENS, later(second), { event: 'written' })

  const [last, ...two] = three
  const third = await kill(last)
  await eachLogs(two, third, { event: 'peer absent', peer: last, present: 2, level: 40 })
  await eachLogs(two, third, { event: 'cannot take part', why: 'no majority', present: 2, majority: 3 })
  await eachLogs(CITIZENS, later(third), { event: 'write failed' })

  const back = { from: Date.now(), limit: Number.POSITIVE_INFINITY }
  await docker('start', ...[follower, leader, last].map(containerOf))
  await eachLogs(two, back, { event: 'peer present', present: 5 })
  await eachLogs(two, back, { event: 'takes part' })
  await eachLogs(CITIZENS, back, { event: 'written' })
  checkJsonLogs()
}

const without = (names, name) => names.filter((other) => other !== name)

/** @typedef {{ from: number, limit: number }} Span lines count from `from` on, and are late after `limit` */

/** @returns {Promise<Span>} */
async function kill(name) {
  console.log(`  $ docker kill ${containerOf(name)}`)
  const from = Date.now()
  await docker('kill', containerOf(name))
  const endedAt = Date.parse(await docker('inspect', '--format', '{{.State.FinishedAt}}', containerOf(name)))
  return { from, limit: endedAt + TOLD_MS_MAX }
}

/** Any time after the priest had ended. @param {Span} span of its kill */
const later = ({ limit }) => ({ from: limit - TOLD_MS_MAX, limit: Number.POSITIVE_INFINITY })

async function linesOf(names, { from }) {
  const logs = await Promise.all(names.map((name) => logOf(containerOf(name))))
  return logs
    .flat()
    .filter(({ time }) => time >= from)
    .sort((a, b) => a.time - b.time)
}

/** The highest ballot counts, not the last line: of two priests that stand at once, the loser may log later. */
async function president(names) {
  const lines = (await linesOf(names, { from: 0 })).filter(({ event }) => event === 'presides')
  return lines.sort((a, b) => a.ballot.localeCompare(b.ballot, 'en', { numeric: true })).at(-1).priest
}

/** @returns the first line with these fields that any of the named containers has logged */
async function oneLogs(names, span, fields) {
  const what = `${names.join(' or ')} logs ${JSON.stringify(fields)}`
  const matches = (line) => Object.entries(fields).every(([name, value]) => isDeepStrictEqual(line[name], value))
  let found
  const isLogged = async () => {
    found = (await linesOf(names, span)).find(matches)
    return found !== undefined
  }
  await eventually(what, isLogged, SEEN_MS_MAX).catch(async (failure) => {
    console.error(await compose(...WITH_CITIZENS, 'logs', '--tail', `${SHOWN_LINES}`))
    throw failure
  })
  if (found.time > span.limit)
    throw new Error(`${what} only ${found.time - span.limit + TOLD_MS_MAX} ms after the kill.`)
  console.log(`    ${found.priest ?? found.citizen ?? 'god'} ${found.msg}`)
  return found
}

async function eachLogs(names, span, fields) {
  for (const name of names) await oneLogs([name], span, fields)
}

/** God logs nothing but JSON, greets once and logs no bare id, and the lines of CONTAINERS for such logs work. */
function checkJsonLogs() {
  const run = (line) => execFileSync('bash', ['-o', 'pipefail', '-c', line], { cwd: ROOT, encoding: 'utf8' }).trim()
  const ofGod = run(`docker logs ${containerOf('god')} 2>&1`).split('\n')
  const greetings = ofGod.map((line) => JSON.parse(line)).filter(({ event }) => event === 'works')
  assert.equal(greetings.length, 1)
  assert.doesNotMatch(ofGod.join('\n'), /"msg":"parliament [0-9a-f]+"/)
  assert.ok(PRIESTS.includes(greetings[0].president))
  const page = readFileSync(join(ROOT, 'docs/operations/CONTAINERS.md'), 'utf8')
  const [, jq, pretty] = /^```bash\n(.*)\n(.*)\n```/m.exec(page)
  // A priest that joins after an election has had no NextBallot to answer.
  assert.match(PRIESTS.map((name) => run(jq.replace('alpha', name))).join('\n'), /^\{"ballot":"\d+:\w+","votes":\[/m)
  assert.match(stripVTControlCharacters(run(pretty)), /^\[[\d:.]+\] INFO: \w+ has a quorum/m)
}
