/**
 * The errors of the libraries speak of their options and calls. This gives the flags and commands for them instead.
 * @example forCommandLine('give another port with the option `listen`') // → 'give another port with --listen'
 */
export const forCommandLine = (message: string): string =>
  message
    .replace(/the option `(\w+)`/g, (_, option: string) =>
      option === 'secret' ? '--secret-file' : `--${option.replace(/[A-Z]/g, '-$&').toLowerCase()}`,
    )
    .replace('requires TLS, so', '$& give --charter, or')
    .replace('wss:// or https://', 'wss://')
    .replace('give god another port', '$& with --port of "up" or --listen of "god"')
    .replace('propose() and inquire()', '"parliament decree propose" and "parliament inquire --raw"')
