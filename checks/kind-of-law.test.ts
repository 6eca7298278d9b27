import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const SOURCES = join(__dirname, '..', 'packages', 'priest', 'src')
const ASKS_FOR_KIND = /[bB]uiltIn|[iI]sKeyValue|instanceof KeyValueLaw|KeyValueLaw\.NAME|\bKEY_VALUE\b/

test('only three files of priest know whether the law is the built-in one; all others ask the store', () => {
  const files = readdirSync(SOURCES, { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'))
  expect(files.filter((path) => ASKS_FOR_KIND.test(readFileSync(join(SOURCES, path), 'utf8'))).sort()).toEqual([
    // The form of a messagebook depends on the law.
    'messagebook/decree-texts.ts',
    // Rights are checked when a priest is made, before there is a store.
    'rights/secrets.ts',
    'store/store.ts',
  ])
})
