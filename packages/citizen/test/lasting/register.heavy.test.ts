import { twoPrograms } from '../../../../testing/citizen/two-programs.ts'

test('a thousand at once are written, and go at the orderly end of their citizen', async () => {
  const { ada, bob, soon } = await twoPrograms()
  const all = await soon(Promise.all(Array.from({ length: 1_000 }, (_, i) => ada.register(`n/${i}`, ''))))
  const count = async () => (await soon(bob.page({ prefix: 'n/' }))).entries.length
  expect(await count()).toBe(1_000)
  await soon(Promise.all([ada[Symbol.asyncDispose](), ...all.map(({ done }) => done)]))
  expect(await count()).toBe(0)
})
