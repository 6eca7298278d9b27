import { fullestQuotas, type KeyValueLaw } from '@paxon/law'
import type { PriestStatus } from '@paxon/wire'

/**
 * Returns the usage of the store, with the quotas that lie within the prefixes `readable`.
 * @param hasAll whether to list all of those quotas, or only the fullest
 */
export function storeOf(
  law: KeyValueLaw,
  readable: readonly string[] = [''],
  hasAll = false,
): NonNullable<PriestStatus['store']> {
  const { use, recordBudgets: records } = law
  const quotas = law.quotasWithin(readable)
  const prefixes = hasAll ? quotas : [...fullestQuotas(quotas)]
  return {
    ...use,
    ...(prefixes.length > 0 && { prefixes }),
    ...(prefixes.length < quotas.length && { morePrefixes: quotas.length - prefixes.length }),
    ...(records.length > 0 && { records }),
  }
}
