import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import * as citizen from '@paxon/citizen'
import * as paxon from '../packages/parliament/src/library.js'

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
  AtomicallyOptions InvalidValue JsonChange JsonKeys JsonOptions ResultNotKept StandardSchema Tx TxPutOptions
  Citizen CitizenOptions Clock Condition Deleted EndIslandOptions Entry ErrorCode GetAnswer God GodCommand GodListener
  ErrorReason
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
  PrefixDeleted PrefixLimited PutAll PutAllOptions
  putBody readGetAnswer readIsland refound restore setPresence systemClock
  TlsCertificates TlsOptions TlsTrust
`
const DEPRECATED = `
  ANSWERS_BYTES_MAX Answer Answered BROKEN BallotNumber BodyJson BookFile BrokenLawError CLOSE_TIMEOUT_MS
  CONNECTION_RATE CONNECTION_RATE_OF_HOST CasAnswer ChamberFacts ChamberOptions Change CloseReason Connection
  ConnectionRateLimit DELETED_MAX DecreeEnvelope DecreeJson DecreeOutcome DeleteAnswer DialFailure DialOptions
  Direction Door DoorName Dropped ENTRY_BYTES ENVELOPE_HEAD_BYTES_MAX EXIT_INVARIANT EXIT_LEDGER EXPIRED_MAX EndAnswer
  EndLease Envelope Environment ExpireEnvelope FIRST_LEVEL FORWARDED_HEAD_BYTES FORWARDED_REPLIES FOUNDING_BEAT_MS
  FULL Fault FirstRoll FirstState FoundingState FrameParts GetQuestion GodLink GodLinkOptions GrantLease HELLO_MS
  HOSTS_COUNTED_MAX HttpAnswer HttpPost ISLAND_PORT ISLAND_SIZE InquireEnvelope KEYS_MAX KEY_BYTES_MAX LATEST_LEVEL
  LEASE_TTL_MS_MAX LEASE_TTL_MS_MIN LEAVE_MS LIST_ENTRIES_MAX LOCK_TEXT_BYTES_MAX LawExecutor LeaseAnswer
  LeaseOperation LeasedPut Limit LimitAnswer ListAnswer ListEntry ListQuestion ListRange ListenError ListenOptions
  Listener LockAnswer LockChange LockQuestion LockRequest LockState LoopListener LoopOptions MEMORY_MAX_DEFAULT
  MEMORY_MAX_LEAST MESSENGER_LIMITS Mac ManualClock MemoryNote MessengerLimits NETWORK_CLOSE NewerLevelError Operation
  OwnBytes PAGE_BYTES_MAX PERMITS_MAX POST_BYTES_MAX PRESENCE_MS PRIEST_CHANGES PUT_JSON_HEAD_BYTES_MAX Pages
  PeerSender PresidesEnvelope PriestChange PriestLoop PutAnswer PutJsonWriter Question RENEWED_MAX REPORTED_MAX
  REQUEST_LIMITS RaiseEnvelope ReadmissionRefusal ReadmitEnvelope Reason Redialer RedialerOptions RejectedConnection
  RenewAnswer RenewQuestion RenewedLease RequestLimits RollInForce RollSeat SECRET_BYTES_MIN SESSIONS_MAX
  SESSION_BYTES_MAX SESSION_ID_MIN SNAPSHOTS_LEVEL SaveEnvelope SecretProofs SessionEnvelope SharedTimer Stopped
  StoppedNote TICK_MS TRANSACTION_SIZE_MAX TRANSACT_ANSWER_BYTES_MAX Transact TransactAnswer TransactOperation
  TransactPut TransactResult Transaction UNACKED_ANSWERS_MAX UNITS_MAX Unanswered Unlock UnlockAnswer VALUE_BYTES_MAX
  casBody chamberPages closeReason decodeEnvelope decreeJson decreeJsonString decreeJsonText decreeText deleteBody
  encodeEnvelope encodeEnvelopes endBody firstStateOf hasGod hexOf isCostlyJson isLoopback isRefusal isRenewal
  isSameText lawObjection leaseBody leaseEnded levelOfOperation levelOfQuestion limitBody limitExchange listQuestion
  lockBody lockQuestion messengerLimits missingMacReason missingWebMacReason nodeMac ownBytesJson
  ownBytesText platformMac readCasAnswer readDeleteAnswer readEndAnswer readLeaseAnswer readLimitAnswer readListAnswer
  readLockAnswer readLockState readPutAnswer readQuestion readRenewAnswer readTime readTransactAnswer readUnlockAnswer
  renewQuestion secretWeakness shortPutBody silentLog stoppedFile transactBody unlockBody webMac withoutControls
  writeDecimal
`

const root = join(__dirname, '..')
const read = (path: string) => readFileSync(join(root, path), 'utf8')
const namesIn = (list: string): readonly string[] => list.match(/\b(?!type\b)\w+/g) ?? []
const sourceOf = (name: string, ...more: string[]) =>
  ['', '-browser', ...more].map((end) => read(`packages/parliament/src/${name}${end}.ts`)).join('')
const [offered, deprecated] = [sourceOf('library', '-client'), sourceOf('library-deprecated')]
const exportedBy = (source: string) =>
  [...source.matchAll(/^export (?:type )?\{([^}]*)\}/gm)].flatMap(([, list = '']) => namesIn(list)).sort()

test('paxon exports these names, and passes on no package as a whole', () => {
  expect(exportedBy(offered)).toEqual(namesIn(OFFERED).toSorted())
  expect(exportedBy(deprecated.replace(/^ {2}\/\*\* @deprecated \*\/ (?:type )?\w+,$/gm, ''))).toEqual([])
  expect(exportedBy(deprecated.replaceAll('@deprecated', ''))).toEqual(namesIn(DEPRECATED).toSorted())
  expect((offered + deprecated).match(/^export (?:type )?\* from '(?!\.\/library-).*/gm)).toBeNull()
  expect(namesIn(OFFERED + DEPRECATED)).toEqual(expect.arrayContaining(Object.keys(paxon)))
})

test('paxon and paxon/client offer the whole client library, but for what only commands and the console use', () => {
  const index = read('packages/citizen/src/index.ts')
  const plans = exportedBy(index.replace(/^export [^;']*'(?!\.\/plans\/|\.\/ask-clients|\.\/internal-options).*/gm, ''))
  const internal = [...plans, 'leaseAgeMs']
  const names = [...Object.keys(citizen), ...exportedBy(index)].filter((name) => !internal.includes(name))
  expect(exportedBy(read('packages/parliament/src/library-client.ts'))).toEqual([...new Set(names)].sort())
})

test('paxon offers what the manual and the examples import from it, or from a package that it stands for', () => {
  const filesIn = (folder: string) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path))
  const readmes = ['citizen', 'priest', 'god', 'law', 'messenger'].map((name) => `packages/${name}/README.md`)
  const files = ['README.md', ...readmes, ...filesIn('docs'), ...filesIn('examples')]
  const imports =
    /import (?:type )?\{([^}]*)\} from '(?:paxon(?:\/client|\/testing)?|@paxon\/(?:citizen|priest|god|law|messenger))'/g
  const names = files
    .filter((path) => /\.(?:md|[jt]s)$/.test(path))
    .flatMap((path) => [...read(path).matchAll(imports)].flatMap(([, list = '']) => namesIn(list)))
  expect(names).toContain('Priest')
  expect(names.filter((name) => !namesIn(OFFERED).includes(name))).toEqual([])
})
