import { WHOLE_BLOCKS_LEVEL } from '@paxon/law'
import type { LedgerRecord } from '@paxon/synod'
import { BatchBuilder, SECTOR_BYTES } from '../../src/file/batch.ts'
import { BLOCK_BYTES, layoutOf, SEALS_END, sealOffset } from '../../src/file/page.ts'
import { salvageDecrees } from '../../src/index.ts'
import { ballot, FOLDER, learnt, Machine, PAGES, passedTo, textOf, voted } from '../kit.ts'

/** What `refound` gets out of a damaged page. */

const LARGE: LedgerRecord = { type: 'FoundingPromised', ballot: { round: 1, god: '.'.repeat(5_000) } }

describe.each([WHOLE_BLOCKS_LEVEL - 1, WHOLE_BLOCKS_LEVEL])('in format %i', (format) => {
  /** The batches are in page 2, with the numbers from 2 on. A large one follows, so that no seal has a copy of them. */
  function written(...batches: LedgerRecord[][]) {
    const machine = new Machine(1, 64 * 1024)
    machine.format = format
    const ledger = machine.open()
    for (const records of [...batches, [LARGE], [passedTo(0)]]) machine.write(ledger, ...records)
    machine.kill()
    const flip = (at: number) => machine.disk.flip(machine.page(2), at, 1)
    const flipIn = (text: string) => flip(machine.bytes(2).indexOf(text, layoutOf(format).bodyFrom))
    const salvaged = () =>
      salvageDecrees(machine.disk, FOLDER)
        .map(({ decree, passed }) => `${textOf(decree).slice(0, 4)}${passed ? '' : '?'}`)
        .join(' ')
    const zeroBlockOf = (text: string) => {
      const at = machine.bytes(2).indexOf(text, layoutOf(format).bodyFrom)
      const from = at - (at % BLOCK_BYTES)
      machine.replace(2, machine.bytes(2).fill(0, from, from + BLOCK_BYTES))
    }
    return {
      machine,
      flip,
      flipIn,
      zeroBlockOf,
      loseHead: (batch: number) => flipIn(`{"batch":${batch},"bytes"`),
      salvaged,
    }
  }
  const seven = () => written(...[2, 3, 4, 5, 6, 7, 8].map((n) => [voted(1, n, `<${n}>`), passedTo(n)]))

  test('a whole ledger has nothing to salvage', () => {
    expect(seven().salvaged()).toBe('')
  })

  test.each([
    [['<3>'], '<2> <4> <5> <6> <7> <8>'],
    [['<2>', '<5>'], '<3> <4> <6> <7> <8>'],
    [['{"batch":2,"bytes'], '<3> <4> <5> <6> <7> <8>'],
    [['{"batch":3,"bytes', '{"batch":4,"bytes'], '<2> <5> <6> <7> <8>'],
    [['{"batch":3,"bytes', '{"batch":6,"bytes', '<8>'], '<2> <4> <5> <7>'],
    [['{"batch":3,"bytes', '{"batch":9,"bytes', '{"batch":10,"bytes'], '<2> <4> <5> <6> <7> <8>'],
    [['lastTried'], '<2> <3> <4> <5> <6> <7> <8>'],
  ])('damage in %j costs only that', (texts, expected) => {
    const { flipIn, salvaged } = seven()
    for (const text of texts) flipIn(text)
    expect(salvaged()).toBe(expected)
  })

  test.each([20, sealOffset(0) + 20, sealOffset(1) + 20])('so does damage at %i and in a head', (offset) => {
    const { flip, loseHead, salvaged } = seven()
    flip(offset)
    loseHead(4)
    expect(salvaged()).toBe('<2> <3> <5> <6> <7> <8>')
  })

  test('a page that others follow is salvaged too', () => {
    const { machine, loseHead, salvaged } = seven()
    machine.open()
    loseHead(4)
    expect(salvaged()).toBe('<2> <3> <5> <6> <7> <8>')
  })

  test('a vote that was open at the damage stays uncertain, unless a later record replaces it', () => {
    const { flipIn, salvaged } = written(
      [voted(1, 1, 'old1', 'old2', 'old3')],
      [voted(2, 1, 'lost')],
      [voted(3, 2, 'new2'), learnt(3, 'new3'), voted(3, 4, 'new4'), passedTo(3)],
    )
    flipIn('lost')
    expect(salvaged()).toBe('old1? new2 new3 new4?')
  })

  /** A vote that is the only record of its batch, and ends with a whole batch at the start of a sector. */
  function imitating(number: number, after: number, at = SECTOR_BYTES): LedgerRecord {
    const built = (record: LedgerRecord) => {
      const builder = new BatchBuilder()
      builder.add(record)
      return builder.build(number, format).bytes
    }
    const fake = built(learnt(9, 'fake'))
    for (let before = at - SECTOR_BYTES; ; before++) {
      const decrees = [Buffer.concat([Buffer.alloc(before, '.'), fake, Buffer.alloc(after, '.')])]
      const record: LedgerRecord = { type: 'Voted', ballot: ballot(1), from: 3, decrees }
      if (built(record).indexOf(fake) === at) return record
    }
  }

  test.each([3, 4, 5].flatMap((number) => [0, 600].map((after) => [number, after])))(
    'a value that imitates batch %i, with %i bytes behind it, is not taken for one',
    (number, after) => {
      const { loseHead, salvaged } = written([learnt(2, '<2>')], [imitating(number, after)], [learnt(4, '<4>')])
      loseHead(3)
      expect(salvaged()).toBe('<2> <4>')
    },
  )

  test('nor if one bad block takes two heads', () => {
    const { zeroBlockOf, salvaged } = written([learnt(2, '<2>')], [imitating(3, 0, BLOCK_BYTES)], [learnt(4, '<4>')])
    zeroBlockOf('<2>')
    // Only a seal of the newer format says where a search is safe.
    expect(salvaged()).toBe(format < WHOLE_BLOCKS_LEVEL ? '' : '<4>')
  })

  test('nor if it lies in a damaged checkpoint of a page without a header', () => {
    const machine = new Machine(1, 64 * 1024)
    const ledger = machine.open()
    const builder = new BatchBuilder()
    builder.add(learnt(9, 'fake'))
    // Each copy lies one byte further in its sector, so one of them begins a sector.
    const copy = Buffer.concat([builder.build(3, format).bytes, Buffer.from('.')])
    machine.write(ledger, { type: 'Voted', ballot: ballot(1), from: 1, decrees: [Buffer.alloc(512 * 513, copy)] })
    ledger.raiseFormat(format)
    machine.write(ledger, learnt(2, '<2>'))
    const page = machine.disk.list(PAGES)?.filter((name) => name.endsWith('.page')).length ?? 0
    machine.replace(
      page,
      machine
        .bytes(page)
        .fill(0, 0, BLOCK_BYTES)
        .fill(0, SEALS_END, SEALS_END + 2 * BLOCK_BYTES),
    )
    expect(salvageDecrees(machine.disk, FOLDER).map(({ decree }) => textOf(decree))).toEqual(['<2>'])
  })

  test('a bad block costs only its own batches, if the seals allow a search', () => {
    const { zeroBlockOf, salvaged } = written(...[2, 3, 4, 5, 6].map((n) => [learnt(n, `<${n}>`.padEnd(3_000))]))
    zeroBlockOf('<2>')
    expect(salvaged().replaceAll(/ +/g, ' ').trim()).toBe(format < WHOLE_BLOCKS_LEVEL ? '' : '<4> <5> <6>')
  })
})
