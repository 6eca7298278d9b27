import { readdirSync, statSync } from 'node:fs'
import { get } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { parseArgs } from 'node:util'
import { liveAWhile } from '../testing/processes/ageing.js'
import { Cluster } from '../testing/processes/cluster.js'
import { programOf } from '../testing/processes/releases.js'
import { runPlainTest } from './run-test.js'

/**
 * Lets three priests with the default settings live through many cuts of their ledgers, and compares the first half of
 * that time with the second. `--cuts N` makes it longer, and `--release NAME` tests another release. It needs Linux.
 */
const { values } = parseArgs({ options: { cuts: { type: 'string', default: '12' }, release: { type: 'string' } } })
const MIB = 2 ** 20
/** What DEPLOYMENT says of a priest with little data. */
const DISK_MIB_MAX = 100
/** A round writes 8 MB, and a ledger is cut at least once in 32 MiB, after the first 100. */
const ROUNDS_MAX = 20 + 6 * Number(values.cuts)
/**
 * How much each figure may grow. The peak of the disk counts. Of heap and files the lowest sample counts, since
 * snapshots and connections come and go, while a leak stays.
 */
const FIGURES = {
  diskMiB: { of: Math.max, growth: 16 },
  heapMiB: { of: Math.min, growth: 3 },
  openFiles: { of: Math.min, growth: 2 },
}

/** Lets a priest collect its garbage on a signal that it does not use otherwise. */
const COLLECTING = ['--expose-gc', '--import', 'data:text/javascript,process.on("SIGWINCH",()=>gc())']

const bytesIn = (folder) =>
  readdirSync(folder, { recursive: true })
    .map((path) => statSync(join(folder, path), { throwIfNoEntry: false })?.size ?? 0)
    .reduce((sum, size) => sum + size, 0)

/** @param {Cluster} parliament @param {string} name */
async function heapOf(parliament, name) {
  await parliament.signal(name, 'SIGWINCH')
  const url = `${parliament.urlOf(name).replace('wss', 'https')}/metrics`
  const options = { ...parliament.access.tls, agent: false }
  const page = await text(await new Promise((resolve, reject) => get(url, options, resolve).on('error', reject)))
  return Number(/^nodejs_heap_size_used_bytes (\S+)$/m.exec(page)?.[1])
}

/** @param {Cluster} parliament @returns for each priest, a sample after each round since its first cut */
async function live(parliament) {
  const samples = new Map(parliament.names.map((name) => [name, []]))
  const cutsOf = (own) => new Set(own.map(({ keptFrom }) => keptFrom)).size
  for (let round = 0; [...samples.values()].some((own) => cutsOf(own) < Number(values.cuts)); round++) {
    if (round === ROUNDS_MAX) throw new Error(`After ${round} rounds of 8 MB, the ledgers were not cut often enough.`)
    await liveAWhile(() => parliament.citizen())
    for (const { name, pid, keptFrom } of await parliament.settled()) {
      const diskMiB = bytesIn(parliament.folderOf(name)) / MIB
      if (diskMiB > DISK_MIB_MAX) throw new Error(`${name} uses ${diskMiB.toFixed(0)} MiB of disk in round ${round}.`)
      const [heap, files] = [await heapOf(parliament, name), readdirSync(`/proc/${pid}/fd`)]
      if (keptFrom > 1) samples.get(name).push({ keptFrom, diskMiB, heapMiB: heap / MIB, openFiles: files.length })
    }
  }
  return samples
}

/** @throws if a figure has not levelled off */
function judge(samples) {
  const growing = []
  for (const [name, own] of samples) {
    const halves = [own.slice(0, own.length / 2), own.slice(own.length / 2)]
    for (const [figure, { of, growth }] of Object.entries(FIGURES)) {
      const [first, second] = halves.map((half) => of(...half.map((sample) => sample[figure])))
      console.log(`${name}: ${figure} ${first.toFixed(1)}, then ${second.toFixed(1)}`)
      if (!(second <= first + growth)) growing.push(`${figure} of ${name}`)
    }
  }
  if (growing.length > 0) throw new Error(`These do not level off: ${growing.join(', ')}.`)
}

const parliament = new Cluster({ command: [process.execPath, ...COLLECTING, programOf(values.release)] })
await runPlainTest(parliament, async () => {
  await parliament.start()
  judge(await live(parliament))
})
