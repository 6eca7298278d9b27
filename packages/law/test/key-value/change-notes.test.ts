import { encodeUtf8 } from '../../src/encoding.ts'
import { encodeEnvelope } from '../../src/executor/envelope.ts'
import { FIRST_LEVEL } from '../../src/feature-level.ts'
import { changesByNote, noteOf } from '../../src/key-value/change-notes.ts'
import { type Operation, readOperation } from '../../src/operations/operations.ts'

test('the note of a put fits although a later feature level would refuse that put', () => {
  const body = encodeUtf8('{"op":"put","key":"k","value":"v","lease":"none"}')
  const changes = [{ key: 'k', value: 'v', version: 7 }]
  const note = noteOf(changes, readOperation(body, FIRST_LEVEL) as Operation)
  const decree = encodeEnvelope({ kind: 'decree', session: 1, seq: 1, acked: 0, time: 0, body })
  expect(changesByNote(note, decree, 7)).toEqual(changes)
})
