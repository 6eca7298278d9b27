import { attachedQuestion, readGetAnswer } from '@paxon/law'
import type { Answer } from '../calls/call.ts'
import { decode, encode, type LawCalls, storedIn } from '../calls/law-calls.ts'
import { checkCall, type InquiryOptions, OF_INQUIRY } from '../options.ts'
import type { WriteOptions } from './fence.ts'
import type { Deleted, Got } from './results.ts'
import { passWrite } from './write.ts'
import { termsOf } from './write-options.ts'

export function get(calls: LawCalls, key: string, options?: InquiryOptions): Promise<Got> {
  const question = () => {
    checkCall('get', options, OF_INQUIRY)
    return encode(() => attachedQuestion({ op: 'get', key }), { key })
  }
  return calls.inquiry(question, options, gotIn)
}

export function gotIn({ decree, by, body }: Answer): Got {
  const got = decode(readGetAnswer, body, 'none')
  return Object.assign({ decree }, storedIn(got), got.lease === undefined ? { by } : { lease: got.lease, by })
}

export function deleteKey(calls: LawCalls, key: string, options?: WriteOptions): Promise<Deleted> {
  const write = () => ({ key, value: { kind: 'delete' }, condition: null, ...termsOf('delete', options) }) as const
  return passWrite(calls, write, options, (decree, { deleted }) => ({ decree, deleted }))
}
