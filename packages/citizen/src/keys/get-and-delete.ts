import { deleteBody, getQuestion, readDeleteAnswer, readGetAnswer } from '@paxon/law'
import { decode, encode, type LawCalls, storedIn } from '../calls/law-calls.js'
import { type CallOptions, checkCall, type InquiryOptions, OF_INQUIRY } from '../options.js'
import type { Deleted, Got } from './results.js'

export function get(calls: LawCalls, key: string, options?: InquiryOptions): Promise<Got> {
  const question = () => {
    checkCall('get', options, OF_INQUIRY)
    return encode(() => getQuestion(key), { key })
  }
  return calls.inquiry(question, options, ({ decree, by, body: answer }) => {
    const got = decode(readGetAnswer, answer, 'none')
    return Object.assign({ decree }, storedIn(got), got.lease === undefined ? { by } : { lease: got.lease, by })
  })
}

export function deleteKey(calls: LawCalls, key: string, options?: CallOptions): Promise<Deleted> {
  const body = () => {
    checkCall('delete', options)
    return encode(() => deleteBody(key), { key })
  }
  return calls.petition(body, options, ({ decree, body: answer }) => {
    return { decree, deleted: decode(readDeleteAnswer, answer, 'unknown').deleted }
  })
}
