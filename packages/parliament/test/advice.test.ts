import { citizenOf, settled } from '../../../testing/citizen/citizen.js'
import { Island } from '../../../testing/priest/island.js'
import { forCommandLine } from '../src/output/advice.js'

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
