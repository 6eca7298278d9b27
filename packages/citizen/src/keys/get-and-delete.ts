import { attachedQuestion, deleteBody, readDeleteAnswer, readGetAnswer } from '@paxon/law'
import { decode, encode, type LawCalls, storedIn } from '../calls/law-calls.js'
import { checkCall, type InquiryOptions, OF_INQUIRY } from '../options.js'
import { checkWrite, isFenced, OF_WRITE, type WriteOptions } from './fence.js'
import type { Deleted, Got } from './results.js'
import { bodyOfStep, resultOfStep } from './transactions.js'

export function get(calls: LawCalls, key: string, options?: InquiryOptions): Promise<Got> {
  const question = () => {
    checkCall('get', options, OF_INQUIRY)
    return encode(() => attachedQuestion({ op: 'get', key }), { key })
  }
  return calls.inquiry(question, options, ({ decree, by, body: answer }) => {
    const got = decode(readGetAnswer, answer, 'none')
    return Object.assign({ decree }, storedIn(got), got.lease === undefined ? { by } : { lease: got.lease, by })
  })
}

export function deleteKey(calls: LawCalls, key: string, options?: WriteOptions): Promise<Deleted> {
  let isStep = false
  const body = () => {
    checkWrite('delete', options, OF_WRITE)
    isStep = isFenced(options)
    return isStep ? bodyOfStep({ delete: key }, { key }, options) : encode(() => deleteBody(key), { key })
  }
  return calls.petition(body, options, ({ decree, body: answer }) => {
    const { deleted } = isStep ? resultOfStep<'delete'>(answer, options) : decode(readDeleteAnswer, answer, 'unknown')
    return { decree, deleted }
  })
}
