const words = (text: string): string[] => text.trim().split(/\s+/)

/**
 * The calls and options of the client that simulated programs use. documented-calls.test.ts requires each documented
 * one to be in a list of this file, and seeds/drills.test.ts that drills have really made each of these with success.
 */
export const SIMULATED = words(`
  citizen.put citizen.delete citizen.putAll citizen.deletePrefix citizen.cas citizen.increment citizen.update
  citizen.expire citizen.atomically citizen.json citizen.transact citizen.lease citizen.lock citizen.lead
  citizen.register citizen.consume citizen.runOnce citizen.acquire citizen.freeLock citizen.limitMemory
  citizen.limitPrefix citizen.law citizen.propose citizen.changeRoll citizen.cancelRollChange citizen.preside
  citizen.limitRecords citizen.backup citizen.pauseLaw citizen.resumeLaw citizen.close citizen[Symbol.asyncDispose]
  jsonKeys.put jsonKeys.putAll jsonKeys.delete jsonKeys.deletePrefix jsonKeys.cas jsonKeys.update jsonKeys.expire
  jsonKeys.register jsonKeys.atomically jsonKeys.in
  accounts.add accounts.set accounts.rotate accounts.finishRotation accounts.remove
  locks.request lease.end lease[Symbol.asyncDispose] held.release held[Symbol.asyncDispose]
  registration.set registration.end registration[Symbol.asyncDispose] consuming.end tx.get tx.put tx.delete
  tx.list ListOptions.limit consuming[Symbol.asyncDispose]

  CallOptions.signal CallOptions.deadlineMs CallOptions.failFast WriteOptions.lock AtomicallyOptions.lock
  PutOptions.lease KeyTtl.ttlMs PutAllOptions.onProgress IncrementOptions.by IncrementOptions.ttlMs
  CasChange.to CasChange.if CasChange.ifVersion CasCondition.if CasCondition.ifVersion CasCondition.ifAbsent
  UpdateOptions.keepLease ExpireOptions.ttlMs TransactRequest.if TransactRequest.then TransactRequest.else
  TransactStep.put TransactStep.value TransactStep.lease TransactStep.ttlMs TransactStep.keepTtl
  TransactStep.keepLease TransactStep.increment TransactStep.by TransactStep.delete TransactStep.deletePrefix
  TransactStep.get Condition.key Condition.is Condition.version Condition.held Condition.token
  CounterCondition.key CounterCondition.below CounterCondition.above
  TransactRequest.ifRanges RangeCondition.prefix RangeCondition.from RangeCondition.to RangeCondition.count
  RangeCondition.newest
  LeaseOptions.ttlMs LockOptions.ttlMs LockOptions.waitMs LockOptions.holdMs LockOptions.mode LockOptions.permits
  LockOptions.value WhoseLock.token WhoseLock.lease WhoseLock.all RunOnceOptions.rememberMs
  WebLockOptions.mode WebLockOptions.ifAvailable WebLockOptions.steal WebLockOptions.signal WebLockOptions.ttlMs
  LeadOptions.value LastingOptions.ttlMs LastingOptions.deadlineMs LastingOptions.signal LastingOptions.onError
  ConsumeOptions.onGap ConsumeOptions.maxBatch ConsumeOptions.retryMs
  RollWish.add RollWish.remove AccountSettings.read AccountSettings.write AccountSettings.rate
  AccountSettings.backup AccountSettings.operate
  AccountSettings.bandwidth FinishRotationOptions.force FinishRotationOptions.unusedForMs
`)

/** These calls, with their options, and these options change nothing in a parliament. Programs use some of them. */
export const WITHOUT_EFFECT = words(`
  citizen.get citizen.list citizen.page citizen.watch citizen.history citizen.past citizen.mirror citizen.waitFor
  citizen.leaders citizen.lockStatus citizen.listLocks citizen.inquire citizen.status citizen.roll citizen.onTouch
  citizen.setTls jsonKeys.get jsonKeys.list jsonKeys.page jsonKeys.watch jsonKeys.mirror jsonKeys.waitFor
  accounts.list accounts.access locks.query
  InquiryOptions.level InquiryOptions.atLeast JsonOptions.onInvalid ChangeRollOptions.onWait
  ListOptions.values ListOptions.level
`)
