import { withoutControls } from '@paxon/law'
import { startOf } from '../src/text.ts'

const EMOJI = [
  '1️⃣',
  '👨‍👩‍👧',
  '🏳️‍🌈',
  '👍🏽',
  '🇳🇱',
  '🏴\u{E0067}\u{E0062}\u{E0073}\u{E0063}\u{E0074}\u{E007F}',
  'e\u0301',
]

test.each(EMOJI)('%s is shown as it is, and is never cut in half', (emoji) => {
  const text = `ab${emoji}${emoji}`
  expect(withoutControls(text)).toBe(text)
  const starts = new Set(Array.from({ length: text.length }, (_, max) => startOf(text, max + 1)))
  expect([...starts]).toEqual(['a', 'ab', `ab${emoji}`, text])
})
