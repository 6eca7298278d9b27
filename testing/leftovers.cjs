// Finds the processes that a test has left running. It needs Linux, and finds none elsewhere.
const { readdirSync, readFileSync } = require('node:fs')
const { setTimeout: sleep } = require('node:timers/promises')

/** A process that was told to end may take so long on a busy machine. */
const END_MS = 5_000

function read(pid, file) {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'latin1')
  } catch {
    return ''
  }
}

/** @returns {string[]} the ids of all processes */
const allPids = () => (process.platform === 'linux' ? readdirSync('/proc').filter((name) => /^\d+$/.test(name)) : [])

/** A test may give a child an environment of its own, which lacks the mark. */
function isLivingChild(pid) {
  const [state, parent] = read(pid, 'stat').split(') ').at(-1).split(' ')
  return state !== 'Z' && Number(parent) === process.pid
}

/**
 * Waits for the end of this process's children, and of all processes that have inherited a mark. It kills those that
 * stay.
 * @param {string} mark a variable with its value, as NAME=VALUE
 * @param {readonly string[]} older ids that belong to no test
 * @returns {Promise<string[]>} one sentence for each process that it has killed
 */
async function killLeftovers(mark, older = []) {
  const others = new Set([...older, `${process.pid}`])
  const isLeft = (pid) => !others.has(pid) && (isLivingChild(pid) || read(pid, 'environ').split('\0').includes(mark))
  const until = performance.now() + END_MS
  let left = allPids().filter(isLeft)
  for (; left.length > 0 && performance.now() < until; left = allPids().filter(isLeft)) await sleep(50)
  return left.map((pid) => {
    const command = read(pid, 'cmdline').replaceAll('\0', ' ').trim()
    try {
      process.kill(Number(pid), 'SIGKILL')
    } catch {
      // It has ended just now, which is still too late.
    }
    return `This process has outlived its test: ${command}`
  })
}

module.exports = { allPids, killLeftovers }
