import { citizenOf, settled } from '../../../testing/citizen/citizen.js'
import { Island } from '../../../testing/priest/island.js'
import { forCommandLine } from '../src/output/advice.js'
import { noPriestFound } from '../src/settings/priests.js'

test('an error names an option to a program, and the flag for it on the command line', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'], { secret: 'nobody asks for this secret' })
  const message = await settled(island, citizen.get('a')).then(String, (error: Error) => error.message)
  expect(message).toContain('`secret`')
  expect(message).not.toContain('--')
  expect(forCommandLine(message)).toContain('--secret-file')
})

test.each(['dir', 'law', 'listen', 'resume'])('the option %s has a flag of the same name', (name) => {
  expect(forCommandLine(`give the option \`${name}\` again`)).toBe(`give --${name} again`)
})

test('who finds no priest at the default ports hears of --charter, since a priest there may require TLS', () => {
  expect(noPriestFound().message).toContain('--charter')
})

test('a step in the place of the options, and a value that is no text, are refused with what to write', async () => {
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const object = { a: 1 } as never
  await expect(citizen.increment('n', 5 as never)).rejects.toThrow('{ by: 5 }')
  await expect(citizen.put('a', object)).rejects.toThrow('json()')
  await expect(citizen.cas('a', { ifAbsent: true, to: object })).rejects.toThrow('json()')
  await expect(citizen.put(object, 'a')).rejects.toThrow(/must be a string\.$/)
})
