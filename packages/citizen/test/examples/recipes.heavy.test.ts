import { run, textOf } from '../../../../testing/citizen/manual.ts'
import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'

/** Runs the lines of MOVING. */

test('each call in the table for those who move in does its job', async () => {
  const { ada, soon } = await twoPrograms()
  const names = {
    citizen: ada,
    key: 'a/k',
    text: '1',
    prefix: 'a/',
    ifVersion: null,
    ms: 5_000,
    name: 'l',
    names: ['l', 'm'],
    condition: () => true,
    work: () => 'done',
    lease: await soon(ada.lease()),
    stop: jest.fn(),
  }
  await soon(ada.put('a/z', ''))
  const results: unknown[] = []
  for (const [, code] of textOf('docs/programs/MOVING.md').matchAll(/\| `([^`]*(?:citizen|lease)\.[^`]*)` \|$/gm))
    results.push(await soon(run(`const got = await ${code}; return got?.next ? (await got.next()).value : got`, names)))
  expect(results).toMatchObject([
    {},
    '1',
    { deleted: true },
    { key: 'a/z' },
    { ok: true },
    { ok: false, value: '1' },
    { value: '1', ttlMs: 5_000 },
    expect.closeTo(5_000, -3),
    expect.not.objectContaining({ ttlMs: expect.anything() }),
    { value: 2 },
    // The counter exists already, so it gets no TTL.
    expect.not.objectContaining({ ttlMs: expect.anything() }),
    { version: expect.any(Number) },
    'done',
    { kind: 'state' },
    { size: 2 },
    { end: expect.anything() },
    { signal: { aborted: false } },
    undefined,
    true,
    'done',
    null,
    'done',
    { name: 'l' },
  ])
  // A lease that was ended on purpose is not lost.
  expect(names.stop).not.toHaveBeenCalled()
})
