import { FOUNDING, Machine, PAGES, passedTo, voted } from '../kit.ts'

test('a page that a batch waits for does not wait behind other work of the disk', () => {
  const machine = new Machine(1, 16 * 1024)
  const ledger = machine.open()
  machine.write(ledger, { type: 'Founded', founding: FOUNDING }, voted(1, 1, 'first'), passedTo(1))
  // This read never ends, like a long row of steps of a snapshot on a slow disk.
  machine.disk.readLater = () => {}
  ledger.read(0, 1, () => {})
  for (let number = 2; number <= 9; number++)
    machine.write(ledger, voted(1, number, 'x'.repeat(3_000)), passedTo(number))
  expect(ledger.heldTo).toBe(9)
})

test('a page that its checkpoint nearly fills has room for further batches', () => {
  const machine = new Machine(1, 16 * 1024)
  const ledger = machine.open()
  machine.write(ledger, { type: 'Founded', founding: FOUNDING }, voted(1, 100, 'x'.repeat(1_800)))
  for (let number = 1; number <= 20; number++) machine.write(ledger, voted(1, number, 'x'), passedTo(number))
  expect(machine.disk.list(PAGES)?.filter((name) => name.endsWith('.page')).length).toBeLessThanOrEqual(5)
})
