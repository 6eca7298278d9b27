const { randomUUID } = require('node:crypto')
const { TestEnvironment } = require('jest-environment-node')
const { allPids, killLeftovers } = require('./leftovers.cjs')

/** Fails a test file that leaves a process running, which would slow down or disturb all later ones. */
module.exports = class extends TestEnvironment {
  #mark = randomUUID()
  #older = allPids()

  async setup() {
    await super.setup()
    // A test has a copy of the environment, but Node passes on the real one by default.
    for (const { env } of [process, this.global.process]) env.TEST_FILE_MARK = this.#mark
  }

  async handleTestEvent({ name }, { unhandledErrors }) {
    if (name !== 'run_finish') return
    const left = await killLeftovers(`TEST_FILE_MARK=${this.#mark}`, this.#older)
    unhandledErrors.push(...left.map((sentence) => new Error(sentence)))
  }
}
