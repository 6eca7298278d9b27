import { globSync, readFileSync } from 'node:fs'
import { join, matchesGlob } from 'node:path'
import { LIMITS } from '../packages/simulator/src/faults/limits.ts'
import { NOT_DRAWN } from './limits-not-drawn.ts'

/**
 * A simulated run never reaches a limit that stays as in production. So each number that the priest or the client names
 * is drawn by the simulator, or has a reason why not. "Limits" in docs/internals/SIMULATOR.md says how to add one.
 */

const packages = join(__dirname, '../packages')
const NUMBER = /^(?:export )?(const|let) ([A-Z][A-Z\d_]*)(?:: number)? = (?:\d|[A-Z][A-Z\d_]+\b(?![.(]))/gm

const numbers = globSync('{synod,law,wire,priest,citizen}/src/**/*.ts', { cwd: packages }).flatMap((path) => {
  const source = readFileSync(join(packages, path), 'utf8')
  const file = path.replace('/src/', '/').replace(/\.ts$/, '')
  return [...source.matchAll(NUMBER)].map(([, word, name = '']) => ({ file, name, source, isVariable: word === 'let' }))
})
const constants = numbers.filter(({ file, isVariable }) => !isVariable && /^(priest|citizen)\//.test(file))
const variables = numbers.filter(({ isVariable }) => isVariable)

const exemptions = Object.values(NOT_DRAWN).flatMap((byFile) =>
  Object.entries(byFile).flatMap(([files, names]) => names.split(' ').map((name) => ({ files, name }))),
)
const covers = (exemption: (typeof exemptions)[number], { file, name }: (typeof constants)[number]) =>
  (exemption.name === '*' || exemption.name === name) && matchesGlob(file, exemption.files)

test('each constant of the priest and the client is drawn in faults/limits.ts, or exempted in limits-not-drawn.ts', () => {
  const unexplained = constants.filter((constant) => !exemptions.some((exemption) => covers(exemption, constant)))
  expect(unexplained.map(({ file, name }) => `${file}: ${name}`)).toEqual([])
})

test('each exemption names a constant', () => {
  expect(exemptions.filter((exemption) => !constants.some((constant) => covers(exemption, constant)))).toEqual([])
})

test('the table has one row for each limit that is a variable', () => {
  expect(variables.map(({ name }) => name).sort()).toEqual(Object.keys(LIMITS).sort())
})

test('each such limit is assigned once, by the function that draws it', () => {
  for (const { name, source } of variables)
    expect(source.match(new RegExp(`(?<!let )\\b${name} \\W?= .*`, 'g'))).toEqual([
      `${name} = draw('${name}', ${name})`,
    ])
})
