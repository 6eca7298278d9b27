import {
  type Condition,
  EMPTY_QUESTION,
  type ListRange,
  type Operation,
  type Question,
  readOperation,
  readQuestion,
  type TransactOperation,
} from '@paxon/law'
import { type CitizenRequest, FORBIDDEN_VERSION, ParliamentError, type Topic } from '@paxon/wire'
import type { Objection, Rights } from './rights.js'

/*
 * Which right each request needs. Every function here goes through all cases of a type, so a new request, operation,
 * step or question does not compile until it has a rule. Which sessions and leases an entry may use is up to the law.
 */

export type Request = Exclude<CitizenRequest, { type: 'hello' }>

/** @param isBuiltIn whether the law is the key-value law; of any other, no body can be read here */
export function objectionTo(request: Request, rights: Rights, isBuiltIn: boolean): Objection {
  switch (request.type) {
    case 'petition':
      if (!isBuiltIn) return rights.write.includes('') ? null : 'may not propose: it may write nothing'
      return toOperation(readOperation(request.body), rights)
    case 'inquiry':
      // A later page of a list comes this way too, since its question could ask the kept state for any key.
      if (!isBuiltIn) return rights.read.includes('') ? null : 'may not inquire: it may read nothing'
      return isEmptyQuestion(request.body) ? null : toQuestion(readQuestion(request.body), rights)
    case 'watch':
      return toTopic(request.topic, rights)
    case 'save':
    case 'saved':
      return onlyShared('make a backup')
    case 'want':
      return onlyShared('change the roll')
    case 'roll':
      return request.preside === undefined ? null : onlyShared('choose the president')
    case 'session':
    case 'status':
    case 'unwatch':
      return null
  }
}

/**
 * An older citizen would take FORBIDDEN for a bad frame. Its watch with `after` reads the key `-`, and ends at any
 * final code but REFUSED_BY_LAW. For a write that code would deny that an earlier attempt may have passed.
 * @param version of the messages that the citizen speaks
 */
export function forbidden({ type }: Request, { name }: Rights, objection: string, version: number): ParliamentError {
  const older = type === 'inquiry' ? 'REFUSED_BY_LAW' : 'BAD_REQUEST'
  return new ParliamentError(version >= FORBIDDEN_VERSION ? 'FORBIDDEN' : older, `the entry ${name} ${objection}`)
}

const onlyShared = (what: string): string => `may not ${what}: that needs the secret of the parliament itself`

const unreadable = (reason: string): string => `may only send what the key-value law can read: ${reason}`

const isEmptyQuestion = (body: Uint8Array): boolean =>
  body.length === EMPTY_QUESTION.length && body.every((byte, at) => byte === EMPTY_QUESTION[at])

/** @param operation as the law itself reads the body, which takes the last of two fields with the same name */
function toOperation(operation: Operation | string, rights: Rights): Objection {
  if (typeof operation === 'string') return unreadable(operation)
  switch (operation.op) {
    case 'put':
    case 'delete':
    case 'cas':
      return rights.toWrite('the key', operation.key)
    case 'transact':
    case 'transact2':
      // Both branches count, and all conditions: which branch is taken tells the value of a key.
      return (
        firstOf(operation.if, (condition) => toCondition(condition, rights)) ??
        firstOf([...operation.then, ...operation.else], (step) => toStep(step, rights))
      )
    case 'lock':
    case 'share':
    case 'steal':
    case 'free':
    case 'unlock':
      return rights.toWrite('the lock', operation.lock)
    case 'lease':
      return rights.write.length > 0 ? null : 'may not begin a lease or take a lock: it may write nothing'
    case 'end':
      return null
    case 'limit':
      return onlyShared('set the memory limit')
  }
}

function toCondition(condition: Condition, rights: Rights): Objection {
  if ('held' in condition) return rights.toRead('the lock', condition.held)
  return rights.toRead('the key', condition.key)
}

function toStep(step: TransactOperation, rights: Rights): Objection {
  if ('put' in step) return rights.toWrite('the key', step.put)
  if ('increment' in step) return rights.toWrite('the key', step.increment)
  if ('delete' in step) return rights.toWrite('the key', step.delete)
  if ('deletePrefix' in step) return rights.toWrite('the keys with the prefix', step.deletePrefix)
  return rights.toRead('the key', step.get)
}

function toQuestion(question: Question | string, rights: Rights): Objection {
  if (typeof question === 'string') return unreadable(question)
  if ('list' in question) return toRange(question.list, rights)
  if ('lock' in question) return rights.toRead('the lock', question.lock)
  if ('locks' in question) return rights.toRead('the locks with the prefix', question.locks.prefix ?? '')
  if ('renew' in question) return null
  return rights.toRead('the key', question.key)
}

/** Nothing is filtered: a list that left keys out in silence would be a wrong answer. */
function toRange({ prefix = '', from, to }: ListRange, rights: Rights): Objection {
  if (from !== undefined && to !== undefined && rights.mayReadRange(from, to)) return null
  return rights.toRead('the keys with the prefix', prefix)
}

function toTopic(topic: Topic, rights: Rights): Objection {
  if ('key' in topic) return rights.toRead('the key', topic.key)
  if ('prefix' in topic) return rights.toRead('the keys with the prefix', topic.prefix)
  // A citizen follows the place of its lease in order to hear of the grant, which is a part of taking the lock.
  return 'lease' in topic ? rights.toWrite('the lock', topic.lock) : rights.toRead('the lock', topic.lock)
}

function firstOf<T>(items: readonly T[], objectionOf: (item: T) => Objection): Objection {
  for (const item of items) {
    const objection = objectionOf(item)
    if (objection !== null) return objection
  }
  return null
}
