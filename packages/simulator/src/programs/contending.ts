import type { Chance } from '../world/chance.ts'
import type { Call, Program } from './program.ts'

const KEY = 'contended'
/** A caller gets a turn after two conflicts. One that writes by `cas` gets one after losing against three turns. */
const RUNS_MAX = 6

/**
 * Starts the job that adds 1 to one key without a pause, always by the same call. Each addition must count once. In a
 * run without faults, no caller may lose again and again.
 */
export function contend(program: Program, chance: Chance): void {
  const { citizen, scene } = program
  const how = chance.pick(['update', 'update', 'atomically', 'atomically', 'increment'] as const)
  const add = async (call: Call<number>) => {
    let runs = 0
    const next = (old: string | null) => {
      if (++runs > RUNS_MAX && scene.isQuiet) scene.world.verdict.noProgress(`${call}: it has lost ${RUNS_MAX} times`)
      return `${Number(old) + 1}`
    }
    program.mustSettle(call)
    scene.additions.push(call)
    program.check(call, (replay) => {
      const { additions } = scene
      if (additions.some((other) => other !== call && other.result === (call.result ?? null)))
        return 'another call has got the same sum'
      const sum = Number(replay.valueAfter(replay.last, KEY))
      const count = (outcome: string) => additions.filter((each) => each.outcome === outcome).length
      const fits = sum >= count('done') && sum <= count('done') + count('unknown')
      return fits ? null : `${count('done')} additions are done and ${count('unknown')} unknown, but the sum is ${sum}`
    })
    const options = program.limits(chance)
    if (how === 'increment') return (await citizen.increment(KEY, options)).value
    if (how === 'update') return Number((await citizen.update(KEY, next, options)).value)
    return await citizen.atomically(async (tx) => {
      const sum = next((await tx.get(KEY)).value)
      tx.put(KEY, sum)
      return Number(sum)
    }, options)
  }
  const isRace = program.plan.jobs.length === 1 && scene.isQuiet
  void program.repeat(chance, () => program.call(how, add), { thinkMs: isRace ? 0.1 : program.plan.thinkMs / 3 })
}
