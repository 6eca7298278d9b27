import { httpToken } from '@paxon/messenger'
import { ParliamentError } from '@paxon/wire'
import { command } from '../define-command.ts'
import { secretFrom } from '../input/secret-file.ts'
import { EXIT, print } from '../output/print-and-exit-codes.ts'
import { parliamentUrl } from '../settings/url.ts'
import { secretFor, secretSettings } from './url.ts'

export const token = command({
  usage: 'token',
  describe: 'print the token that requests over HTTP show instead of the secret',
  settings: { url: parliamentUrl, ...secretSettings },
  examples: [['token --secret-file ./secret', 'for the header "Authorization: Bearer TOKEN"']],
  run: async ({ values, json }) => {
    const { secret } =
      values.for === null ? secretFrom(values['secret-file'], values.url) : await secretFor(values.for, values)
    if (secret === undefined)
      throw new ParliamentError(
        'USAGE',
        'a token is made from a secret: name its file with --secret-file FILE, or give --charter',
      )
    const token = httpToken(secret)
    print(json, { token }, token)
    return EXIT.DONE
  },
})
