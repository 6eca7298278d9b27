import wrapAnsi from 'wrap-ansi'

/**
 * Breaks a text at spaces into lines of at most `width` columns. A longer word stays whole. Import this module only
 * for help or a terminal: loading it takes about 30 ms, which scripts should not pay.
 */
export const wrap = (text: string, width: number): string[] => wrapAnsi(text, width).split('\n')
