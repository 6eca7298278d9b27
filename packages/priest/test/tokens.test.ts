import { Accounts, type AccountTerms } from '@paxon/law'
import { httpToken, Keyring, nodeMac, SecretProofs } from '@paxon/messenger'
import { Access } from '../src/rights/access.ts'
import { Tokens } from '../src/rights/tokens.ts'

const [MAIN, NEXT] = ['the main secret of today', 'the main secret of tomorrow']
const SALT = 'a'.repeat(64)
const TERMS = { read: [], write: ['a/'], rate: null, bandwidth: null, salts: [SALT] }

function tokenOf(name: string, main = MAIN): string {
  let token = ''
  new SecretProofs(main, nodeMac).secretOfAccount(name, SALT, (secret) => {
    token = httpToken(secret)
  })
  return token
}

test('the tokens of 4,096 accounts follow a narrowing, a removal and the main secrets', () => {
  const access = new Access(new Keyring(MAIN, nodeMac))
  const tokens = new Tokens(access)
  const rows = Array.from({ length: 4_096 }, (_, n) => [`team${1_000 + n}`, n + 1, [n + 1], TERMS, n + 1])
  let [accounts, decree] = [Accounts.fromJson([rows, 4_096, 0]), 5_000]
  access.setAccounts(accounts)
  const change = (name: string, terms: AccountTerms | null) => {
    accounts = accounts.changedBy(++decree, { kind: 'account', after: decree, name, terms }, 11) ?? accounts
    access.setAccounts(accounts)
  }
  const versions = (main = MAIN) =>
    ['team5093', 'team5094', 'team5095'].map((name) => tokens.bearerOf(tokenOf(name, main))?.secret?.version)
  const none = [undefined, undefined, undefined]
  expect([versions(), versions(NEXT)]).toEqual([[4_094, 4_095, 4_096], none])
  change('team5094', { ...TERMS, write: [] })
  change('team5095', null)
  const left = [4_094, 4_097, undefined]
  expect(versions()).toEqual(left)
  access.set({ secret: MAIN, acceptSecrets: [NEXT] })
  expect([versions(), versions(NEXT)]).toEqual([left, left])
  access.set({ secret: NEXT })
  expect([versions(), versions(NEXT)]).toEqual([none, left])
})
