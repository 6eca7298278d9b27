/** A user's intervention in a simulation, applied after `at` steps have been shown. `letter` is a message's id. */
export type Act = { readonly at: number } & (
  | { readonly do: 'hold' | 'release' | 'lose' | 'repeat'; readonly letter: number }
  | { readonly do: 'stand' | 'leave' | 'enter'; readonly priest: string }
  | { readonly do: 'ask'; readonly priest: string; readonly decree: string }
  | { readonly do: 'wait' }
)

/** Encodes an act for the page's URL: `12.lose.34`, `15.ask.alpha.no goats`. */
export const actText = (act: Act): string => {
  const rest = 'letter' in act ? [act.letter] : 'priest' in act ? [act.priest] : []
  return [act.at, act.do, ...rest, ...(act.do === 'ask' ? [act.decree] : [])].join('.')
}

const ACT =
  /^(\d{1,6})\.(?:(hold|release|lose|repeat)\.(\d{1,6})|(stand|leave|enter)\.([a-z]+)|ask\.([a-z]+)\.(.+)|wait)$/s

/** Parses the output of {@link actText}. Returns null for any other string. */
export function parseAct(text: string): Act | null {
  const parts = ACT.exec(text)
  if (parts === null) return null
  const [, at, letterAct, letter, priestAct, priest, asked, decree] = parts
  const when = { at: Number(at) }
  if (letterAct !== undefined) return { ...when, do: letterAct as 'hold', letter: Number(letter) }
  if (priestAct !== undefined) return { ...when, do: priestAct as 'stand', priest: priest ?? '' }
  if (asked !== undefined) return { ...when, do: 'ask', priest: asked, decree: decree ?? '' }
  return { ...when, do: 'wait' }
}
