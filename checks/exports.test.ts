import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as citizen from '@paxon/citizen'
import * as paxon from '../packages/parliament/src/library.ts'

/** The names that the package `paxon` exports. Programs may use each of them, so none is ever removed. */

const OFFERED = `
  AuthenticatedNetwork AuthenticationOptions BODY_BYTES_MAX BookForm CallEvent CallOptions CasChange CasCondition
  ChangeRollOptions RollStatus RollWish
  Freed ListedLock LockHolder LockMode LockWaiter WebLock WebLockInfo WebLockOptions WebLocks WhoseLock
  RightsEntry Secrets UrlOptions
  Account AccountAccess AccountChanged AccountClient AccountList AccountSettings Accounts FinishRotationOptions
  AccountUse ListedAccount
  DefinedLaw LawClient LawDefinition LawFunctions Refused RemoteFunctions State defineLaw
  HeldLocks WriteOptions UpdateOptions ConsumeOptions Consuming LeadOptions LastingOptions Registration
  RanOnce RunOnceOptions
  Incremented IncrementOptions KeyTtl ExpireOptions WaitForOptions
  AtomicallyOptions InvalidValue JsonChange JsonKeys JsonMirror JsonOptions ResultNotKept StandardSchema Tx TxPutOptions
  TxListOptions
  Citizen CitizenOptions Clock Condition Deleted EndIslandOptions Entry ErrorCode GetAnswer God GodCommand GodListener
  ErrorReason RangeCondition
  GodOptions Got HeldLock Here Holder ISLAND_NAMES Inquired InquiryOptions Island IslandOptions IslandPriest
  IslandRecord KeyChange KeyEntry KeyRange KeyValueLaw Law Leader Lease LeaseOptions Level ListOptions LockEvent
  LockOptions LockStatus Log MemoryHub MemoryHubOptions MemoryLimited MemoryNetwork Messenger MessengerOptions Mirror
  MirrorChange MirrorOptions Network Outcome Page PageOptions ParliamentError PresenceOptions Priest PriestHere
  PriestOptions
  PriestStatus Proposed Put PutOptions RefoundOptions Refounded Refusal RestoreOptions Restored Secret StepResult
  StepResults Stored Swapped TestParliament TestParliamentOptions TransactRequest TransactStep Transacted Updated
  WatchEvent WatchOptions Watched WebSocketNetwork WebSocketSettings addressesFrom commandGod endIsland getQuestion
  httpDoor nodeEnvironment
  WriteCharterOptions writeCharter Founder Founded FoundOptions found ServeOptions Serving serve
  HistoryChange HistoryOptions HistoryReach KeyHistory PastEntry PastOptions
  PrefixDeleted PrefixLimited RecordsLimited PutAll PutAllOptions
  putBody readGetAnswer readIsland refound restore setPresence systemClock
  TlsCertificates TlsOptions TlsTrust
  BookFile Environment Pages RequestLimits StoppedNote
`

const root = join(__dirname, '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const namesIn = (list: string): readonly string[] => list.match(/\b(?!type\b)\w+/g) ?? []
const offered = ['', '-browser', '-client'].map((end) => read(`packages/parliament/src/library${end}.ts`)).join('')
const exportedBy = (source: string) =>
  [...source.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(([, list = '']) => namesIn(list)).sort()

test('paxon exports these names, and passes on no package as a whole', () => {
  expect(exportedBy(offered)).toEqual(namesIn(OFFERED).toSorted())
  expect(offered.match(/^export (?:type )?\* from '(?!\.\/library-).*/gm)).toBeNull()
  expect(namesIn(OFFERED)).toEqual(expect.arrayContaining(Object.keys(paxon)))
})

test('paxon and paxon/client offer the whole client library, but for what only commands and the console use', () => {
  const index = read('packages/citizen/src/index.ts')
  const plans = exportedBy(index.replace(/^export [^;']*'(?!\.\/plans\/|\.\/ask-clients|\.\/internal-options).*/gm, ''))
  const ownWrites = ['NotingOptions', 'OWN_WRITES', 'OwnWrites', 'Span']
  const internal = [...plans, ...ownWrites, 'leaseAgeMs', 'internals']
  const names = [...Object.keys(citizen), ...exportedBy(index)].filter((name) => !internal.includes(name))
  expect(exportedBy(read('packages/parliament/src/library-client.ts'))).toEqual([...new Set(names)].sort())
})

test('paxon offers what the manual and the examples import from it', () => {
  const filesIn = (folder: string) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path))
  const files = ['README.md', ...filesIn('docs'), ...filesIn('examples')]
  const imports = /import (?:type )?\{([^}]*)\} from 'paxon(?:\/client|\/testing)?'/g
  const names = files
    .filter((path) => /\.(?:md|[jt]s)$/.test(path))
    .flatMap((path) => [...read(path).matchAll(imports)].flatMap(([, list = '']) => namesIn(list)))
  expect(names).toContain('serve')
  expect(names.filter((name) => !namesIn(OFFERED).includes(name))).toEqual([])
})
