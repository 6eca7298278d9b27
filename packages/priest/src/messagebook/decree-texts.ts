import { hash } from 'node:crypto'
import { decreeJsonString, isBytesInBook } from '@paxon/law'
import type { Decree, Run } from '@paxon/synod'

/** How decrees are written in a messagebook: whole, or as the SHA-256 of their bytes. */
export type BookForm = 'whole' | 'digest'

/** The cache is cleared when it reaches this size. */
const KEPT_BYTES_MAX = 4 * 1024 * 1024

/**
 * Converts decrees to JSON for the messagebook (the trace of protocol messages). The same array of decrees is sent to
 * several peers, with a line for each, so its text is cached in a WeakMap.
 */
export class DecreeTexts {
  private readonly form: BookForm
  private readonly law: string
  private kept = new WeakMap<readonly Decree[], { readonly from: number; readonly text: Uint8Array }>()
  private keptBytes = 0

  /** @param law the name of the law that the parliament was founded with */
  constructor(form: BookForm, law: string) {
    this.form = form
    this.law = law
  }

  /** Returns `[number,decree],[number,decree]` in UTF-8. */
  ofRun({ from, decrees }: Run): Uint8Array {
    const known = this.kept.get(decrees)
    if (known?.from === from) return known.text
    const text = Buffer.from(decrees.map((decree, i) => `[${from + i},${this.ofDecree(decree)}]`).join(','))
    if (this.keptBytes >= KEPT_BYTES_MAX) {
      this.kept = new WeakMap()
      this.keptBytes = 0
    }
    this.kept.set(decrees, { from, text })
    this.keptBytes += text.length
    return text
  }

  ofDecree(decree: Decree): string {
    if (this.form === 'digest') return `"${hash('sha256', decree)}"`
    if (!isBytesInBook(decree, this.law)) return decreeJsonString(decree, this.law)
    return `{"b64":"${Buffer.from(decree.buffer, decree.byteOffset, decree.length).toString('base64')}"}`
  }
}
