import { type Act, actText, parseAct } from '../src/index.ts'
import { type Address, addressText, parseAddress, STORY } from '../src/page/address.ts'

const acts: Act[] = [
  { at: 3, do: 'hold', letter: 12 },
  { at: 4, do: 'leave', priest: 'beta' },
  { at: 9, do: 'ask', priest: 'alpha', decree: 'a.b & 50 % <img>\n#' },
  { at: 9, do: 'wait' },
]

test('an act can be read back from its text', () => {
  for (const act of acts) expect(parseAct(actText(act))).toEqual(act)
  for (const text of ['', '3', '3.hold', '3.hold.x', '3.leave', '3.leave.A', 'x.wait', '3.stand.3'])
    expect(parseAct(text)).toBeNull()
})

test.each<Address>([
  { play: { ...STORY, seed: 7, present: 0.4 }, acts, step: 12 },
  { play: STORY, acts: [], step: 0 },
  { play: { kind: 'tour', tour: 'rivals' }, acts: [], step: 3 },
  { play: { kind: 'tour', tour: 'death' }, acts: [], step: 0 },
  { play: { kind: 'tour', tour: 'death' }, acts, step: 16 },
  { play: { kind: 'stage', priests: 5, quorum: 2 }, acts, step: 40 },
  { play: { kind: 'stage', priests: 4, quorum: null }, acts: [], step: 0 },
])('%j can be read back from its address', (address) => {
  expect(parseAddress(addressText(address))).toEqual(address)
})

test('the address of a story names the options as the command does, and leaves out defaults', () => {
  expect(addressText({ play: { ...STORY, seed: 7, voteYes: 0.5 }, acts: [], step: 0 })).toBe('#seed=7&vote-yes=0.5')
})

test('what an address says wrongly has its default', () => {
  const { play, step, acts } = parseAddress(
    '#seed=7&priests=1000&present=x&vote-yes=2&ballots=2.9&step=-1&act=1.burn.2',
  )
  expect({ play, step, acts }).toEqual({ play: { ...STORY, seed: 7, ballots: 2 }, step: 0, acts: [] })
  expect(parseAddress('#tour=constructor').play).toEqual({ kind: 'tour', tour: 'decree' })
})
