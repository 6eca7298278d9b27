import { SimulatedDisk } from '@paxon/ledger'
import { chanceOf } from '../../../../testing/chance.ts'
import { backupOf, beginningOf } from '../../../../testing/god/backups.ts'
import { restore } from '../../src/index.ts'

const FILE = backupOf()
const DIR = '/x/island'

class Machine {
  readonly disk = new SimulatedDisk({ random: chanceOf(7), later: (call) => this.calls.push(call) })
  private readonly calls: (() => void)[] = []
  private draws = 0

  /** @returns what came of it; null if the process was killed before it was done */
  async restore(): Promise<string | null> {
    const { disk } = this
    let outcome: string | null = null
    const options = {
      disk,
      removeFolder: (path: string) => {
        if (disk.operationsLeft <= 0) throw new Error('the process is dead')
        disk.wipe(path)
      },
      later: (call: () => void) => this.calls.push(call),
      randomHex: (bytes: number) => (++this.draws).toString(16).padStart(2 * bytes, '0'),
      unixMs: () => 1_800_000_000_000,
    }
    restore({ file: FILE, dir: DIR, priests: ['ada', 'bob'], ...options }).then(
      () => (outcome = 'done'),
      (error) => (outcome = error.code),
    )
    // A dead process hears nothing more, and its promise never settles.
    for (let idle = 0; outcome === null && idle < 5; idle = this.calls.length > 0 ? 0 : idle + 1) {
      for (const call of this.calls.splice(0)) call()
      await new Promise((resolve) => setImmediate(resolve))
    }
    this.calls.length = 0
    return outcome
  }
}

test.each([
  ['kill', 'new'],
  ['crash', 'new'],
  ['crash', 'empty'],
] as const)(
  '%s between any two operations leaves a whole island or none in a folder that is %s',
  async (end, folder) => {
    const machineOf = () => {
      const machine = new Machine()
      if (folder === 'empty') machine.disk.makeFolder(DIR)
      return machine
    }
    const whole = machineOf()
    expect(await whole.restore()).toBe('done')
    const found = new Set<boolean>()
    const last = whole.disk.operations + 1
    // The operations of a ledger have tests of their own; the last ones here give the island its name.
    const stops = Array.from({ length: last + 1 }, (_, index) => index).filter((at) => at % 17 === 0 || at > last - 9)
    for (const operations of stops) {
      const machine = machineOf()
      const { disk } = machine
      disk.operationsLeft = operations
      await machine.restore()
      disk[end]()
      const names = disk.list(DIR) ?? []
      const isWhole = names.includes('island.json')
      found.add(isWhole)
      // Some priests were moved into the folder. `up` refuses it, and so does `restore`, which deletes no ledger there.
      if (!isWhole && names.some((name) => name !== '.unfinished')) {
        expect([folder, names[0], await machine.restore()]).toEqual(['empty', '.unfinished', 'USAGE'])
        continue
      }
      if (!isWhole) expect(`${operations} ${await machine.restore()}`).toBe(`${operations} done`)
      for (const name of ['ada', 'bob'])
        expect(beginningOf(disk, `${DIR}/${name}`).get('shape')).toEqual({ value: 'value of shape', version: 3 })
    }
    expect(found).toEqual(new Set([false, true]))
  },
)
