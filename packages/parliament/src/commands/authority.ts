import { ParliamentError, shellWord } from '@paxon/wire'
import { readCharter } from '../charter/charter.ts'
import { writeAllOrNone } from '../charter/write-charter.ts'
import { command } from '../define-command.ts'
import { advice, forCompose } from '../output/advice.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { charterDir, compose, pastablePath } from '../settings/charter.ts'

export const authority = command({
  usage: 'authority',
  describe: 'write a new authority into a charter, as ca.crt.new and ca.key.new; nothing uses it yet',
  settings: { charter: charterDir, compose },
  examples: [['authority --charter charter', 'after a machine with the charter was lost or given away']],
  run: async ({ values: { charter, compose }, json }) => {
    if (charter === null)
      throw new ParliamentError('USAGE', 'an authority belongs to a charter: name it with --charter')
    const { files } = readCharter(charter)
    const [cert, key] = [`${files.ca}.new`, `${files.caKey}.new`]
    const made = (await import('../charter/x509.ts')).newAuthority(Date.now())
    const check = advice('charter', [], { charter })
    const begun = `so a change of the authority has begun: "${check}" prints its next step`
    await writeAllOrNone(charter, begun, { [cert]: made.cert, [key]: made.key })
    const pasted = (path: string) => shellWord(pastablePath(path, compose))
    const text = [
      `The new authority is in ${pasted(cert)} and ${pasted(key)}. Let all priests and clients trust it before it is used:`,
      `  cat ${pasted(cert)} >> ${pasted(files.ca)}`,
      `Then copy the charter to all machines. "${check}" checks them, and prints each further step.`,
    ].join('\n')
    print(json, { cert, key }, compose ? forCompose(text) : text)
    return EXIT.DONE
  },
})
