import { command } from '../define-command.ts'
import { EXIT } from '../output/print-and-exit-codes.ts'

export const completion = command({
  usage: 'completion',
  describe: 'print a script for the completion of bash or zsh',
  settings: {},
  examples: [
    ['completion >> ~/.bashrc', 'complete commands and flags in each new bash that finds `parliament`'],
    ['completion >> ~/.zshrc', 'the same, where SHELL is zsh'],
  ],
  run: async () => {
    // Import lazily: other commands load this module just for its settings, and do not need yargs.
    const { default: yargs } = await import('yargs')
    yargs([]).scriptName('parliament').showCompletionScript()
    return EXIT.DONE
  },
})
