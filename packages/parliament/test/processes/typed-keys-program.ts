// client-page.test.ts compiles this program against the built declarations. Nothing of it runs.
import type { Citizen, JsonKeys } from 'paxon'
import * as v from 'valibot'
import { z } from 'zod'

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false
declare function typeOf<Actual>(value: Actual): { is<Expected>(same: Same<Actual, Expected>): void }
declare function callOf<Wanted extends unknown[], Given extends unknown[]>(
  call: (...wanted: Wanted) => unknown,
  ...given: Given
): { compiles(does: Given extends Wanted ? true : false): void }

export async function types(citizen: Citizen): Promise<void> {
  const flags = citizen.json('flags/', z.object({ on: z.boolean() }))
  const got = await flags.get('dark')
  typeOf(got.value).is<{ on: boolean } | null>(true)
  if (got.version !== null) typeOf(got.value).is<{ on: boolean }>(true)
  const live: ReadonlyMap<string, { on: boolean }> = flags.mirror()
  typeOf(flags.mirror().get('dark')).is<ReturnType<typeof live.get>>(true)
  for await (const { value } of flags.list()) typeOf(value).is<{ on: boolean }>(true)
  typeOf(citizen.json('n/', v.pipe(v.string(), v.transform(Number)))).is<JsonKeys<string, number>>(true)
  typeOf(citizen.json('n/', z.string().transform(Number))).is<JsonKeys<string, number>>(true)
  typeOf(citizen.json<number[]>('n/')).is<JsonKeys<number[]>>(true)
  typeOf(citizen.json('n/')).is<JsonKeys<unknown>>(true)
  typeOf(await flags.atomically(async (tx) => (await tx.get('dark')).value?.on)).is<boolean | undefined>(true)
  callOf(flags.put, 'dark', { on: true }).compiles(true)
  callOf(flags.put, 'dark', { on: 'yes' }).compiles(false)
  callOf(citizen.json('flags/', v.object({ on: v.boolean() })).put, 'dark', {}).compiles(false)
  callOf(flags.cas, 'dark', { if: { on: false }, to: { on: true } }).compiles(true)
  callOf(flags.cas, 'dark', { if: 'on', to: { on: true } }).compiles(false)
  callOf(flags.update, 'dark', () => true).compiles(false)
  callOf(citizen.json<number>, 'n/', z.number()).compiles(true)
  callOf(citizen.json<number>, 'n/', z.string()).compiles(false)
  await citizen.atomically((tx) => {
    callOf(flags.in(tx).put, 'dark', 1).compiles(false)
    callOf(tx.put, 'ada', 1).compiles(false)
  })
}
