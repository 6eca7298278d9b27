import type { Name } from '@paxon/synod'
import type { RollState } from '@paxon/wire'
import type { Log } from './log.ts'

/** Logs how the roll has changed between two states. Readmissions are logged elsewhere. */
export function logRoll(log: Log, me: Name, before: RollState, now: RollState): void {
  const [had, seats] = [namesOf(before), namesOf(now)]
  const [added, removed] = [without(seats, had), without(had, seats)]
  const isChanged = added.length + removed.length > 0
  if (isChanged) {
    const from = Math.max(...now.seats.map(({ since }) => since), ...now.former.map(({ until }) => until + 1))
    const text = `notes that the roll is ${seats.join(', ')} from decree ${from} on: ${changeText(added, removed)}`
    log.info({ event: 'roll changed', seats, added, removed, from }, text)
  }
  if (now.isSettled && (isChanged || !before.isSettled)) {
    const isRemoved = now.former.some(({ name }) => name === me)
    const text = isRemoved ? 'does not need this priest' : 'needs no removed priest any more'
    log.info({ event: 'roll settled', seats }, `notes that the change is settled: the roll ${seats.join(', ')} ${text}`)
  }
  const { wanted } = now
  if (without(wanted, before.wanted).length + without(before.wanted, wanted).length === 0) return
  const [add, remove] = [without(wanted, seats), without(seats, wanted)]
  if (add.length + remove.length > 0)
    log.info(
      { event: 'roll wanted', wanted },
      `notes that a change of the roll waits until all are ready: ${changeText(add, remove)}`,
    )
  else if (!isChanged)
    log.info({ event: 'roll change cancelled', seats }, `notes that the roll stays ${seats.join(', ')}`)
}

const namesOf = ({ seats }: RollState): Name[] => seats.map(({ name }) => name)

const without = (names: readonly Name[], others: readonly Name[]): Name[] =>
  names.filter((name) => !others.includes(name))

const changeText = (added: readonly Name[], removed: readonly Name[]): string =>
  [...added.map((name) => `${name} comes`), ...removed.map((name) => `${name} goes`)].join(', ')
