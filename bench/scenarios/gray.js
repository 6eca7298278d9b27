import { spawnSync } from 'node:child_process'
import { FAULTS, faultOf } from '../../testing/gray/faults.js'
import { runTrials } from '../../testing/gray/run-trials.js'
import { table } from '../../testing/gray/table.js'
import { isOnPath } from '../../testing/processes/machine.js'
import { times } from '../measure.js'
import { figuresTable } from '../tables.js'

/** @type {import('../rounds.js').Scenario} */
export const scenario = {
  about: 'The longest pause in writes with bad networks and disks. A trial waits at most --seconds for a recovery.',
  sides: ['serve', 'against', 'etcd'],
  cases: Object.keys(FAULTS),
  full: { rounds: 3, seconds: 30, parallel: 1 },
  tiny: { seconds: 5, cases: 'calm' },
  isBare: true,
  // etcd syncs without the C library, so slow-sync.c cannot delay it. It has no last resort either.
  canRun: (side, fault) => side !== 'etcd' || !(faultOf(fault).isOfDisks || faultOf(fault).marksLast),
  lacks() {
    const asRoot = process.getuid?.() === 0 ? [] : ['--map-root-user']
    if (spawnSync('unshare', [...asRoot, '--net', '--pid', '--fork', '--mount-proc', 'true']).status !== 0)
      return 'Linux with root or user namespaces'
    return (
      ['ip', 'tc', 'nft', 'cc'].find((program) => !isOnPath(program, `${process.env.PATH}:/usr/sbin:/sbin`)) ?? null
    )
  },
  async measure(run) {
    const { rounds, seconds: limit, parallel, keep, etcd, against: clone } = run.plan
    const round = run.pairs().map(({ side, name: fault }) => ({
      ...{ side, fault, limit },
      ...(side === 'etcd' && { etcd }),
      ...(side === 'against' && clone && { clone }),
    }))
    // Each trial starts its own servers in its own namespaces, as those of chaos/test-gray.js do.
    const results = await runTrials(times(rounds, () => round).flat(), { parallel, ...(keep && { keep }) })
    console.log(`\n${table(results)}`)
    for (const { side, fault, error, pauseMs, isStalled } of results) {
      const seconds = isStalled ? Number.POSITIVE_INFINITY : pauseMs / 1_000
      if (error === undefined)
        run.measurements.push({ side, name: fault, figures: { [faultOf(fault).title]: [seconds, 's'] } })
    }
  },
  tables: (run) => [figuresTable(run, 'fault')],
}
