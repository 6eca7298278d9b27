import type { AccountChecker } from '../checkers/accounts.ts'
import { attempt, type ProgramPlan, SimulatedProgram } from './programs.ts'

const CALL_MS = 2_000

interface OnCallSite {
  readonly account: string
  readonly checker: AccountChecker
}

/** A program with the rights `backup` and `operate`, which goes on using them after they are taken away. */
export class OnCall extends SimulatedProgram<ProgramPlan & OnCallSite> {
  override begin(): void {
    if (this.isFinished) return
    this.call()
    this.process.clock.after(this.chance.waitMs(600), () => this.begin())
  }

  end(): void {
    this.finish()
    this.close()
  }

  call(): void {
    const { account, checker } = this.plan
    const what = this.chance.pick(['a quota', 'a quota', 'a rate limit', 'a rate limit', 'a backup'] as const)
    const access = { secret: account, prefix: '' }
    const beganLater = checker.hasEnded(access)
    void attempt(this.act(what).then(({ decree }) => checker.used(access, what, decree, beganLater)))
  }

  private async act(what: string): Promise<{ readonly decree: number }> {
    const { citizen, chance, plan } = this
    const options = { deadlineMs: CALL_MS }
    if (what === 'a quota') return await citizen.limitPrefix('unused/', chance.integer(1, 1_000), options)
    if (what === 'a rate limit')
      return await citizen.accounts.set(plan.account, { rate: chance.integer(50, 99) }, options)
    // The first piece shows that the backup was allowed. It carries no decree number that the checker could judge.
    for await (const _ of citizen.backup(options)) break
    return { decree: 0 }
  }
}
