import { createHash } from 'node:crypto'
import {
  type AccountTerms,
  abandonBody,
  acquireBody,
  type BallotNumber,
  type Envelope,
  encodeEnvelope,
  KeyValueLaw,
  LawExecutor,
  limitPrefixBody,
  limitRecordsBody,
  putBody,
  transactBody,
  withTag,
} from '../../src/index.ts'

/**
 * Pins the decrees, answers and snapshot of a ledger with each form that feature level 11 adds. Priests of different
 * releases compare these bytes, so the recorded values must never change.
 */

const BALLOT: BallotNumber = [1, 'alpha', 1]
const TERMS: AccountTerms = { read: [], write: ['a/'], rate: null, bandwidth: null, salts: ['a'.repeat(64)] }
const tagged = (body: Uint8Array, id: string) => withTag(body, { id: id.repeat(16), fingerprint: 'f'.repeat(8) })
const acquire = (more = {}) =>
  acquireBody({ ttl: 5_000, lock: 'a/l', permits: 1, value: 'v', wait: true, shared: false, ...more })
const ifCount = (count: number) => transactBody({ if: [{ prefix: 'a/', count, newest: 2 }], then: [{ get: 'a/k' }] })
const write = (seq: number, body: Uint8Array, more = {}): Envelope => ({
  kind: 'decree',
  session: 1,
  seq,
  acked: 0,
  time: seq,
  body,
  ...more,
})

const LEDGER: Record<string, Envelope> = {
  session: { kind: 'session', time: 0, uniqueId: 0 },
  'tagged put': write(1, tagged(putBody('a/k', '1'), 'a')),
  'range that holds': write(2, ifCount(1)),
  'range that fails': write(3, ifCount(2)),
  'early write': write(5, putBody('b', '2'), { earlier: [4] }),
  'earlier write': write(4, putBody('b', '1')),
  'write in order': write(5, putBody('b', '2'), { earlier: [4] }),
  'granted acquire': write(6, tagged(acquire(), 'b')),
  'repeated acquire': write(7, tagged(acquire(), 'b')),
  'queued acquire': write(8, acquire({ handle: 7 })),
  'failed try': write(9, tagged(acquire({ wait: false }), 'c')),
  'late acquire': write(10, tagged(acquire({ seen: 1 }), 'c')),
  'second waiter': write(11, acquire({ handle: 8 })),
  abandon: write(12, abandonBody(7)),
  'expire with a time': { kind: 'expire', time: 9_000, ballot: BALLOT, leases: [8] },
  'budget of records': write(13, limitRecordsBody(2 ** 20)),
  backup: { kind: 'backup', date: 2 ** 41 },
  operator: { kind: 'account', after: 17, name: 'ada', terms: { ...TERMS, backup: true, operate: true } },
  limits: { kind: 'account', after: 18, name: 'ada', limits: { rate: 5, bandwidth: null }, owner: 'ada', stamp: 1 },
  'kept limits': { kind: 'account', after: 18, name: 'ada', terms: { ...TERMS, operate: true }, keepsLimits: true },
  'write that opens its session': write(1, putBody('c', '1'), { session: 77_777, opensFrom: 20 }),
}

function parliament() {
  const executor = new LawExecutor(new KeyValueLaw(), { seats: [], alpha: 1, level: 11 })
  return { executor, pass: (envelope: Envelope) => executor.apply(executor.number + 1, encodeEnvelope(envelope)) }
}

/** Shows each byte that is not printable ASCII in hex, and a run of zeros by its length. */
const shown = (bytes: Uint8Array) =>
  Buffer.from(bytes)
    .toString('latin1')
    .replace(/\0+|[^ -~]/g, (run) => (run[0] === '\0' ? `<0*${run.length}>` : `<${run.charCodeAt(0).toString(16)}>`))

test('the decrees, answers and snapshot of level 11 have fixed bytes', () => {
  const { executor, pass } = parliament()
  const lines = Object.entries(LEDGER).map(([name, envelope]) => {
    const result = pass(envelope)
    return `${name}: ${shown(encodeEnvelope(envelope))}\n  ${result.kind}`
  })
  expect(lines.join('\n')).toMatchInlineSnapshot(`
"session: <1><2><0*7>
  session
tagged put: <1><1><0*6><1><0*6><1><0*6><1><0*7>{"op":"put","key":"a/k","value":"1","once":"aaaaaaaaaaaaaaaaffffffff"}
  answered
range that holds: <1><1><0*6><2><0*6><1><0*6><2><0*7>{"op":"transact5","if":[{"prefix":"a/","count":1,"newest":2}],"then":[{"get":"a/k"}],"else":[]}
  answered
range that fails: <1><1><0*6><3><0*6><1><0*6><3><0*7>{"op":"transact5","if":[{"prefix":"a/","count":2,"newest":2}],"then":[{"get":"a/k"}],"else":[]}
  answered
early write: <1><14><1><0*6><4><1><1><0*6><5><0*6><1><0*6><5><0*7>{"op":"put","key":"b","value":"2"}
  early
earlier write: <1><1><0*6><4><0*6><1><0*6><4><0*7>{"op":"put","key":"b","value":"1"}
  answered
write in order: <1><14><1><0*6><4><1><1><0*6><5><0*6><1><0*6><5><0*7>{"op":"put","key":"b","value":"2"}
  answered
granted acquire: <1><1><0*6><6><0*6><1><0*6><6><0*7>{"op":"acquire","ttl":5000,"lock":"a/l","permits":1,"value":"v","wait":true,"shared":false,"once":"bbbbbbbbbbbbbbbbffffffff"}
  answered
repeated acquire: <1><1><0*6><7><0*6><1><0*6><7><0*7>{"op":"acquire","ttl":5000,"lock":"a/l","permits":1,"value":"v","wait":true,"shared":false,"once":"bbbbbbbbbbbbbbbbffffffff"}
  answered
queued acquire: <1><1><0*6><8><0*6><1><0*6><8><0*7>{"op":"acquire","ttl":5000,"lock":"a/l","permits":1,"value":"v","wait":true,"shared":false,"handle":7}
  answered
failed try: <1><1><0*6><9><0*6><1><0*6><9><0*7>{"op":"acquire","ttl":5000,"lock":"a/l","permits":1,"value":"v","wait":false,"shared":false,"once":"ccccccccccccccccffffffff"}
  answered
late acquire: <1><1><0*6><a><0*6><1><0*6><a><0*7>{"op":"acquire","ttl":5000,"lock":"a/l","permits":1,"value":"v","wait":true,"shared":false,"seen":1,"once":"ccccccccccccccccffffffff"}
  answered
second waiter: <1><1><0*6><b><0*6><1><0*6><b><0*7>{"op":"acquire","ttl":5000,"lock":"a/l","permits":1,"value":"v","wait":true,"shared":false,"handle":8}
  answered
abandon: <1><1><0*6><c><0*6><1><0*6><c><0*7>{"op":"abandon","handle":7}
  answered
expire with a time: <1><16><0*5>#(<0*6><1><0*6><1><5>alpha<0*6><8>
  expired
budget of records: <1><1><0*6><d><0*6><1><0*6><d><0*7>{"op":"limitRecords","bytes":1048576}
  answered
backup: <1><15><0*1><2><0*5>
  backup
operator: <1><12>[17,"ada",{"read":[],"write":["a/"],"rate":null,"bandwidth":null,"salts":["aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"],"backup":true,"operate":true}]
  account
limits: <1><12>[18,"ada",[5,null],"ada",1]
  account
kept limits: <1><12>[18,"ada",{"read":[],"write":["a/"],"rate":null,"bandwidth":null,"salts":["aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"],"operate":true},true]
  account
write that opens its session: <1><17><0*6><14><1><1><0*6><1><0*4><1>/<d1><0*6><1><0*7>{"op":"put","key":"c","value":"1"}
  answered"
`)
  // The snapshot's session has each answer.
  expect(shown(executor.snapshot()).replaceAll('<a>', '<a>\n')).toMatchInlineSnapshot(`
"<2><0*6><b><0*6><15><0*5>#(<0*3><a2><bf>b#<0*3><c2><da><de><fe><0*3><ae>j<1d>e<0*3>U9M?<0*2><1><0*17><2><0*6><1><0*20><d><0*6><1><0*6><2><0*6><d>{"version":2}<0*6><2><0*6><3><0*6>1{"ok":true,"results":[{"value":"1","version":2}]}<0*6><3><0*6><4><0*6><19>{"ok":false,"results":[]}<0*6><4><0*6><6><0*6><d>{"version":6}<0*6><5><0*6><7><0*6><d>{"version":7}<0*6><6><0*6><8><0*6><15>{"lease":8,"token":8}<0*6><7><0*6><9><0*6>f{"refused":"once: an earlier decree has carried this out","decree":8,"askedIn":8,"answer":{"lease":8}}<0*6><8><0*6><a>
<0*6>%{"lease":10,"token":null,"waiting":1}<0*6><9><0*6><b><0*6><e>{"token":null}<0*6><a>
<0*6><c><0*6><c>{"lease":12}<0*6><b><0*6><d><0*6>%{"lease":13,"token":null,"waiting":2}<0*6><c><0*6><e><0*6><e>{"ended":true}<0*6><d><0*6><10><0*6><1b>{"limit":1048576,"used":40}<0*4><1>/<d1><0*6><14><0*13><1><0*6><1><0*6><15><0*6><e>{"version":21}<0*6><f2>[[[1,[]]],[],[1,"alpha",1],null,false,null,[[["ada",20,[1],{"read":[],"write":["a/"],"rate":5,"bandwidth":null,"salts":["aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"],"backup":true,"operate":true},18]],1,0],2199023255552]["key-value",1,11,134217728]<a>
[12,5000]<a>
[13,5000,null,8]<a>
[null,"a/l",13,1,"v",15,9000]<a>
[true,1048576]<a>
[true,null,11]<a>
[true,"aaaaaaaaaaaaaaaa","ffffffff",null,2,2,601000,"{\\"version\\":2}"]<a>
[true,"bbbbbbbbbbbbbbbb","ffffffff",null,8,9,601000,"{\\"lease\\":8}",1]<a>
[true,"cccccccccccccccc","ffffffff",null,12,12,601000,"{\\"lease\\":12}",1]<a>
["a/k","1",2]<a>
["b","2",7]<a>
["c","1",21]<a>
"
`)
})

test('so has a snapshot with more than 64 accounts and quotas', () => {
  const { executor, pass } = parliament()
  pass({ kind: 'session', time: 0, uniqueId: 0 })
  for (let seq = 1; seq <= 70; seq++) {
    expect(pass({ kind: 'account', after: executor.number, name: `team${99 - seq}`, terms: TERMS }).kind).toBe(
      'account',
    )
    pass(write(seq, limitPrefixBody(`team${seq}/`, 2 ** 20)))
  }
  expect(createHash('sha256').update(executor.snapshot()).digest('hex')).toMatchInlineSnapshot(
    `"ee6a1fc0c6a97ec3e64b83dd45bf1ff4d27c7d297c3981b7ffa0541cb29ad3a2"`,
  )
})
