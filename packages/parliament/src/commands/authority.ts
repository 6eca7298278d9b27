import { ParliamentError, shellWord } from '@paxon/wire'
import { readCharter } from '../charter/charter.js'
import { writeAllOrNone } from '../charter/write-charter.js'
import { command } from '../define-command.js'
import { EXIT, print } from '../output/print-and-exit-codes.js'
import { charterDir } from '../settings/charter.js'

export const authority = command({
  usage: 'authority',
  describe: 'write a new authority into a charter, as ca.crt.new and ca.key.new; nothing uses it yet',
  settings: { charter: charterDir },
  examples: [['authority --charter charter', 'after a machine with the charter was lost or given away']],
  run: async ({ values: { charter }, json }) => {
    if (charter === null)
      throw new ParliamentError('USAGE', 'an authority belongs to a charter: name it with --charter')
    const { files } = readCharter(charter)
    const [cert, key] = [`${files.ca}.new`, `${files.caKey}.new`]
    const made = (await import('../charter/x509.js')).newAuthority(Date.now())
    const advice = 'so a change of the authority has begun: finish it, as docs/operations/SECURITY.md says'
    await writeAllOrNone(charter, advice, { [cert]: made.cert, [key]: made.key })
    print(
      json,
      { cert, key },
      [
        `The new authority is in ${cert} and ${key}. Let all priests and clients trust it before it is used:`,
        `  cat ${shellWord(cert)} >> ${shellWord(files.ca)}`,
        'docs/operations/SECURITY.md has all steps, under "Change the main secret and the authority".',
      ].join('\n'),
    )
    return EXIT.DONE
  },
})
