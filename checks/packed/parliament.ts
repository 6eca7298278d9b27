import { eventually } from '../../testing/eventually.js'
import { isAlive } from '../../testing/processes/machine.js'
import { startUp } from '../../testing/processes/up.js'
import type { Sandbox } from './sandbox.js'

/** Browsers may connect from pages of this origin. */
export const ORIGIN = 'https://app.example'

export type Parliament = Awaited<ReturnType<typeof startParliament>>

/** Runs the installed `parliament up` in the folder `cwd`, for the island in `dir`. */
export async function startParliament(
  sandbox: Sandbox,
  cwd: string,
  dir: string,
  command: readonly string[] = ['npx', '@paxon/parliament'],
  origin = ORIGIN,
) {
  const up = startUp(command, dir, ['--allow-origin', origin], sandbox.optionsIn(cwd))
  const priests = await up.ready()
  const url = priests[0]?.url ?? 'no priest'
  return {
    url,
    /** Replaces the addresses of the default ports in a text by that of this parliament. */
    withAddress: (text: string) => text.replace(/ws:\/\/127\.0\.0\.1:470\d/g, url),
    /** @throws if a priest does not end at Ctrl-C */
    async end() {
      await up.end()
      await eventually('the end of the priests', () => (priests.some(({ pid }) => isAlive(pid)) ? null : true))
    },
  }
}
