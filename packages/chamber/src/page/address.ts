import { type Act, actText, parseAct } from '../acting/acts.ts'
import type { Play } from '../acting/perform.ts'
import { isTour, TOURS } from '../acting/tours.ts'

/** The state in the URL fragment, which lets a link reproduce one step of a simulation. */
export interface Address {
  readonly play: Play
  readonly acts: readonly Act[]
  readonly step: number
}

type Story = Play & { readonly kind: 'story' }

/** The most priests that fit in the drawing. */
export const PRIESTS_MAX = 9
const BALLOTS_MAX = 20

/** The defaults of `parliament synod`. */
export const STORY: Story = {
  kind: 'story',
  seed: 1,
  priests: 3,
  ballots: 5,
  voteYes: 0.8,
  present: 0.8,
  unreliable: 0,
}

/** The options of a random run. Their URL names match the flags of `parliament synod`. */
export const STORY_FIELDS: readonly (readonly [
  name: string,
  field: Exclude<keyof Story, 'kind'>,
  min: number,
  max: number,
  meaning: string,
])[] = [
  ['seed', 'seed', 0, Number.MAX_SAFE_INTEGER, 'The same seed gives the same story'],
  ['priests', 'priests', 1, PRIESTS_MAX, 'How many priests there are'],
  ['ballots', 'ballots', 1, BALLOTS_MAX, 'How many ballots they hold'],
  ['vote-yes', 'voteYes', 0, 1, 'How likely a priest is to vote in a ballot, 0 to 1'],
  ['present', 'present', 0, 1, 'How likely a priest is to be in the chamber, 0 to 1'],
  ['unreliable', 'unreliable', 0, 1, 'How likely a letter is to be lost, late or repeated, 0 to 1'],
]

/** Parses a URL fragment. Missing or invalid fields get their defaults. */
export function parseAddress(hash: string): Address {
  const fields = new URLSearchParams(hash.replace(/^#/, ''))
  const acts = fields.getAll('act').flatMap((text) => parseAct(text) ?? [])
  const play = playOf(fields)
  return { play, acts, step: number(fields, 'step', 0, 1e6, firstStep(play, acts)) }
}

/**
 * Returns the step at which a simulation opens. A guided tour may skip its opening steps, unless the user intervened in
 * them.
 */
export function firstStep(play: Play, acts: readonly Act[]): number {
  const opensAt = play.kind === 'tour' ? (TOURS[play.tour].opensAt ?? 0) : 0
  return acts.every(({ at }) => at > opensAt) ? opensAt : 0
}

export const linkTo = (play: Play): string => addressText({ play, acts: [], step: firstStep(play, []) })

function playOf(fields: URLSearchParams): Play {
  const tour = fields.get('tour')
  if (tour !== null && isTour(tour)) return { kind: 'tour', tour }
  if (fields.has('stage')) {
    const priests = number(fields, 'stage', 1, PRIESTS_MAX, 3)
    return { kind: 'stage', priests, quorum: fields.has('quorum') ? number(fields, 'quorum', 1, priests, 1) : null }
  }
  if (!STORY_FIELDS.some(([name]) => fields.has(name))) return { kind: 'tour', tour: 'decree' }
  const options = STORY_FIELDS.map(([name, field, min, max]) => [field, number(fields, name, min, max, STORY[field])])
  return { ...STORY, ...Object.fromEntries(options) }
}

/** Parses a number in [`min`, `max`], or returns `otherwise`. Rounds down if `max` exceeds 1. */
function number(fields: URLSearchParams, name: string, min: number, max: number, otherwise: number): number {
  const text = fields.get(name) ?? ''
  const value = text.trim() === '' ? Number.NaN : Number(text)
  if (!(value >= min && value <= max)) return otherwise
  return max > 1 ? Math.floor(value) : value
}

/** Formats a URL fragment, including the `#`. */
export function addressText({ play, acts, step }: Address): string {
  const fields = new URLSearchParams()
  if (play.kind === 'tour') fields.set('tour', play.tour)
  else if (play.kind === 'stage') {
    fields.set('stage', `${play.priests}`)
    if (play.quorum !== null) fields.set('quorum', `${play.quorum}`)
  } else
    for (const [name, field] of STORY_FIELDS)
      if (name === 'seed' || play[field] !== STORY[field]) fields.set(name, `${play[field]}`)
  if (step !== firstStep(play, acts)) fields.set('step', `${step}`)
  for (const act of acts) fields.append('act', actText(act))
  return `#${fields}`
}
