import type { Account, PriestStatus } from '@paxon/citizen'
import { type RollState, sizeText } from '@paxon/wire'
import { asSentence } from '../scene/explain.ts'
import { limitsText } from './account-use.ts'
import { oneLine } from './value-texts.ts'

// Describes changes to the roll, quotas and accounts.

/** The settings that operators control. A field is absent if the page has not seen it. */
export interface Settings {
  readonly roll?: RollState
  readonly store?: NonNullable<PriestStatus['store']>
  /** `changedAt` is the decree that last changed the account. It is missing unless the page uses the main secret. */
  readonly accounts?: readonly (Account & { readonly changedAt?: number })[]
}

/** The page keeps no more events than this, so older changes of accounts would never be shown. */
const ACCOUNT_CHANGES_MAX = 100

const seated = (name: string) => asSentence(`${name} has become a legislator.`)
const removed = (name: string) => asSentence(`${name} was removed from the roll.`)

export function changesBetween(before: Settings, now: Settings): string[] {
  const quotas = ({ store }: Settings) =>
    store && [
      { name: 'The store', limitBytes: store.limitBytes },
      ...(store.prefixes ?? []).map(({ prefix, limitBytes }) => ({
        name: `The prefix ${oneLine(prefix)}`,
        limitBytes,
      })),
    ]
  return [
    ...compared(before.roll?.seats, now.roll?.seats, (name, old, seat) => [
      !old && seated(name),
      !seat && removed(name),
    ]),
    ...compared(quotas(before), quotas(now), (name, old, quota) => {
      // A status that has only the fullest quotas does not show whether one was added or removed.
      if ((!old && before.store?.morePrefixes) || (!quota && now.store?.morePrefixes)) return []
      const bytes = quota?.limitBytes ?? null
      return [
        bytes !== (old?.limitBytes ?? null) &&
          `${name} ${bytes === null ? 'has no quota any more' : `may now take ${sizeText(bytes)}`}.`,
      ]
    }),
    ...compared(before.accounts, now.accounts, (name, old, account) => {
      const it = `The account ${name}`
      if (!old || !account) return [`${it} was ${old ? 'removed' : 'added'}.`]
      const differs = (...fields: (keyof Account)[]) =>
        fields.some((at) => JSON.stringify(old[at]) !== JSON.stringify(account[at]))
      return [
        differs('rate', 'bandwidth') && `${it} now has ${limitsText(account, 'a limit of ')}.`,
        differs('read', 'write', 'backup', 'operate') && `${it} has other rights.`,
        differs('isRotating') && `${it} ${account.isRotating ? 'has a second secret' : 'has only its new secret'}.`,
      ]
    }),
  ]
}

/** Returns the changes whose decree numbers the settings record. Quota changes and account removals have none. */
export function lastChanges({ roll, accounts = [] }: Settings): { decree: number; text: string }[] {
  const latest = accounts.toSorted((a, b) => (b.changedAt ?? 0) - (a.changedAt ?? 0))
  // A priest votes from decree `since` on. Date its joining by the decree before, since an idle parliament may never
  // reach `since`.
  const seats = roll?.changedAt ? roll.seats.map(({ name, since }) => ({ decree: since - 1, text: seated(name) })) : []
  return [
    ...seats,
    ...(roll?.former ?? []).map(({ name, until }) => ({ decree: until, text: removed(name) })),
    ...latest.slice(0, ACCOUNT_CHANGES_MAX).map(({ name, changedAt = 0, ...limits }) => ({
      decree: changedAt,
      text: `The account ${name} got its present settings, with ${limitsText(limits, 'a limit of ')}.`,
    })),
  ]
}

function compared<T extends { readonly name: string }>(
  before: readonly T[] | undefined,
  now: readonly T[] | undefined,
  textsOf: (name: string, old: T | undefined, present: T | undefined) => (string | false)[],
): string[] {
  if (before === undefined || now === undefined) return []
  const byName = (all: readonly T[]) => new Map(all.map((one) => [one.name, one]))
  const [old, present] = [byName(before), byName(now)]
  const names = new Set([...old.keys(), ...present.keys()])
  return [...names].flatMap((name) => textsOf(name, old.get(name), present.get(name)).filter((text) => text !== false))
}
