import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const root = join(__dirname, '..')
const page = readFileSync(join(root, 'docs/reference/LIMITS.md'), 'utf8')

/** The constants that the page names as `package:NAME`, with their rows. */
const constants = page
  .split('\n')
  .filter((line) => line.startsWith('| '))
  .flatMap((row) =>
    [...row.matchAll(/`([a-z]+):([\w./]+)`/g)].map(([, owner = '', name = '']) => ({ owner, name, row })),
  )

const UNITS: Readonly<Record<string, number>> = { KiB: 2 ** 10, MiB: 2 ** 20, s: 1_000, h: 3_600_000 }

/** The numbers in a text. Those with a unit are converted to bytes or ms, also the first one of `32 to 64 MiB`. */
function numbersIn(text: string): number[] {
  const each = text.replace(/([\d,.]+) to ([\d,.]+ (KiB|MiB|s|h)\b)/g, '$1 $3 to $2')
  return [...each.matchAll(/(?<![\w.-])(\d[\d,]*(?:\.\d+)?)(?: ?(KiB|MiB|s|h)\b)?/g)].map(
    ([, digits = '', unit = '']) => Number(digits.replaceAll(',', '')) * (UNITS[unit] ?? 1),
  )
}

const sourcesOf = (owner: string): string => {
  const folder = join(root, 'packages', owner, 'src')
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'))
  return files.map((path) => readFileSync(join(folder, path), 'utf8')).join('\n')
}

/**
 * The values that a source gives to a constant, as in `NAME = 64 * KIB`, or to a field, as in `name: 5`. For
 * `NAME.field` only the object called NAME is searched.
 */
function valuesOf(source: string, name: string): number[] {
  const [object = '', field] = name.split('.')
  const within = field === undefined ? source : source.slice(source.search(new RegExp(`\\b${object}: \\w+ = \\{`)))
  const found = [...within.matchAll(new RegExp(`\\b${field ?? name}(?: =|:) ([\\dA-Z]\\w*(?: [*/] \\w+)*)[\\s,]`, 'g'))]
  const values = found.map(([, text = '']) => evaluate(source, text)).filter((value) => !Number.isNaN(value))
  return field === undefined ? values : values.slice(0, 1)
}

/** The value of a number, a constant, or a product of them. */
const evaluate = (source: string, text: string): number =>
  text.split(' * ').reduce((product, factor) => {
    const [whole = '', divisor = '1'] = factor.split('/')
    const value = /^\d/.test(whole) ? Number(whole.replaceAll('_', '')) : (valuesOf(source, whole)[0] ?? Number.NaN)
    return (product * value) / Number(divisor)
  }, 1)

test.each(constants)('the manual has the value of $owner:$name', ({ owner, name, row }) => {
  const [constant = '', divisor = '1'] = name.split('/')
  const values = new Set(valuesOf(sourcesOf(owner), constant).map((value) => value / Number(divisor)))
  expect([...values]).toHaveLength(1)
  expect(numbersIn(row)).toEqual(expect.arrayContaining([...values]))
})

test('numbers in the page are read with their units', () => {
  expect(numbersIn('64 KiB to 4 MiB, 1,024 of 0.5 s, IPv6, 32 to 64 MiB')).toEqual([
    65_536, 4_194_304, 1_024, 500, 33_554_432, 67_108_864,
  ])
})

test.each(['docker-compose.yml', 'deploy/compose/compose.yml'])(
  '%s limits the log of each container as the page says',
  (file) => {
    expect(page).toContain("| a container's log | 10 MiB, 3 files |")
    const text = readFileSync(join(root, file), 'utf8')
    const [process = ''] = /^x-process: &process\n(?: .*\n)+/m.exec(text) ?? []
    expect(process).toMatch(/logging:\n +driver: json-file\n +options: \{ max-size: 10m, max-file: "3" \}/)
    const [, services = ''] = /^services:\n((?: .*\n|\n)+)/m.exec(text) ?? []
    const each = [...services.matchAll(/^ {2}(\w+):\n((?: {4}.*\n)+)/gm)].map(([, name, settings = '']) => [
      name,
      settings,
    ])
    expect(each.length).toBeGreaterThan(1)
    // The container that creates the secret logs nothing and ends.
    const unlimited = each.filter(([, settings = '']) => !/^ {4}<<: \*(?:process|priest|client)$/m.test(settings))
    expect(unlimited.map(([name]) => name).filter((name) => name !== 'secret')).toEqual([])
  },
)
