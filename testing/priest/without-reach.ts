import { Watches } from '../../packages/priest/src/store/watches.js'

/** Lets priests answer the nth request for a history as 0.6 does, without a reach. With 0 it only counts them. */
export function withoutReach(nth: number): { readonly asked: number; restore(): void } {
  const watches = Watches.prototype as unknown as { tellProgress(watch: object, to: number, reach?: object): void }
  const { tellProgress } = watches
  const requests = { asked: 0, restore: () => void Object.assign(watches, { tellProgress }) }
  watches.tellProgress = function (watch, to, reach) {
    tellProgress.call(this, watch, to, reach && ++requests.asked === nth ? undefined : reach)
  }
  return requests
}
