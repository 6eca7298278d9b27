import { Cluster } from '../../testing/processes/cluster.js'
import { haveEnded } from '../../testing/processes/machine.js'
import type { Sandbox } from './sandbox.ts'

/** Browsers may connect from pages of this origin. */
const ORIGIN = 'https://app.example'

export type Parliament = Awaited<ReturnType<typeof startParliament>>

/** Runs the installed `parliament up` in the folder `cwd`, for the island in `dir`. */
export async function startParliament(
  sandbox: Sandbox,
  cwd: string,
  dir: string,
  command: readonly string[],
  origin = ORIGIN,
) {
  const cluster = new Cluster({ mode: 'up', command, dir, spawn: sandbox.optionsIn(cwd) })
  const { priests } = await cluster.start('--allow-origin', origin)
  const url = priests[0]?.url ?? 'no priest'
  return {
    url,
    /** Replaces the addresses of the default ports in a text by that of this parliament. */
    withAddress: (text: string) => text.replace(/ws:\/\/127\.0\.0\.1:470\d/g, url),
    /** @throws if a priest does not end at Ctrl-C */
    async end() {
      await cluster.up.stop('SIGINT')
      await haveEnded(priests.map(({ pid }) => pid))
    },
  }
}
