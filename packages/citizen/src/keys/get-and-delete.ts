import { attachedQuestion, readGetAnswer } from '@paxon/law'
import type { Answer } from '../calls/call.js'
import { decode, encode, type LawCalls, storedIn } from '../calls/law-calls.js'
import { checkCall, type InquiryOptions, OF_INQUIRY } from '../options.js'
import type { WriteOptions } from './fence.js'
import type { Deleted, Got } from './results.js'
import { passWrite } from './write.js'
import { termsOf } from './write-options.js'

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
