import { pastFault } from './entries.js'

const WATCH_HISTORY = 'packages/citizen/test/watches/watch-history.heavy.test.ts'
const TOUCH = 'packages/citizen/src/connection/touch.ts'
const MIRROR_SEEDS = 'packages/simulator/test/seeds/mirrors.test.ts'

/** @type {readonly import('./entries.js').SafetyRule[]} */
export const WATCHES = [
  pastFault('stale-first-state'),
  {
    name: 'unconfirmed-vacancy',
    edit: ['packages/citizen/src/locks/leaders.ts', 'leader === null && event.value.unconfirmed', 'false'],
    test: ['packages/citizen/test/watches/first-state.heavy.test.ts', 'leaders does not say that nobody leads'],
  },
  {
    name: 'resume-at-present',
    edit: [
      'packages/priest/src/store/watches.ts',
      'if (after !== this.options.keeper.number) this.fallBehind(watch, after)',
      'if (after === null) this.fallBehind(watch, after)',
    ],
    test: [WATCH_HISTORY, 'a decree that has only been voted for'],
  },
  {
    name: 'live-too-early',
    edit: ['packages/priest/src/store/catch-up.ts', 'if (reader.after === applied()) return', 'return'],
    test: [WATCH_HISTORY, 'is not told that it has seen all'],
  },
  {
    name: 'progress-of-lagging-watch',
    edit: ['packages/priest/src/store/watches.ts', ', ...(ids && { behind: ids })', ''],
    test: [WATCH_HISTORY, 'is not told that it has seen all'],
  },
  {
    name: 'lost-notes-as-unchanged',
    edit: [
      'packages/priest/src/store/change-history.ts',
      "if (after + 1 < this.from) return done('cut')",
      'if (after + 1 < this.from) return done({ after, to: this.from - 1, changed: [] })',
    ],
    test: [WATCH_HISTORY, 'notes never pass for'],
  },
  {
    name: 'skip-in-outage',
    edit: [
      'packages/citizen/src/watches/other-priests.ts',
      'search.lacking === search.urls.length || search.confirmed >= needed',
      'true',
    ],
    test: [WATCH_HISTORY, 'the only priest with the changes ends an outage'],
  },
  {
    name: 'foreign-cursor',
    edit: [
      'packages/citizen/src/watches/live-watch.ts',
      'own === null || parliament === null || own === parliament',
      'true',
    ],
    test: [WATCH_HISTORY, 'a cursor gives the state if it is of another parliament'],
  },
  {
    name: 'cursor-within-state',
    edit: ['packages/citizen/src/watches/watch.ts', 'this.#cursor(more ? null : decree)', 'this.#cursor(decree)'],
    test: [WATCH_HISTORY, 'only the last cursor skips the state'],
  },
  {
    name: 'resume-after-drop',
    edit: ['packages/citizen/src/watches/live-watch.ts', 'if (!keepsPlace) this.#place', 'if (false) this.#place'],
    test: [WATCH_HISTORY, 'starts over only once'],
  },
  pastFault('wrong-mirror'),
  {
    name: 'lagging-mirror-confirmed',
    edit: [
      'packages/priest/src/requests/reads.ts',
      "standingOf(request.requester) === 'owed')",
      'standingOf(request.requester) === null)',
    ],
    test: ['packages/priest/test/requests/reads-of-mirrors.test.ts', 'while a watch of its citizen lacks changes'],
  },
  {
    name: 'lagging-mirror-pushed',
    edit: ['packages/priest/src/store/watches.ts', ' || this.catchUp.owes(watcher)) continue', ') continue'],
    test: ['packages/citizen/test/watches/pushes.heavy.test.ts', 'that its priest owes changes gets no push'],
  },
  {
    name: 'push-without-read',
    edit: ['packages/priest/src/store/watch-confirmer.ts', ' || law.number < round.decree', ''],
    test: [MIRROR_SEEDS, 'is clean'],
  },
  {
    name: 'push-counted-from-arrival',
    edit: [TOUCH, 'msSince(latest.asOf, this.#clock) - SLOWEST_RATE * ms', '0'],
    test: [MIRROR_SEEDS, 'is clean'],
  },
  {
    name: 'push-without-drift',
    edit: [TOUCH, ' - SLOWEST_RATE * ms', ' - ms'],
    test: ['packages/citizen/test/watches/pushes.test.ts', 'less a tenth for drift'],
  },
  {
    name: 'unconditional-commit',
    edit: [
      'packages/citizen/src/lasting/cursor-transaction.ts',
      'transact(parts.calls, request,',
      'transact(parts.calls, { ...request, if: request.if.filter(({ key }) => key !== order.name) },',
    ],
    test: ['packages/citizen/test/lasting/consume-once.heavy.test.ts', 'is not applied again over a later write'],
  },
  {
    name: 'cursor-of-other-keys',
    edit: ['packages/citizen/src/lasting/consumer-name.ts', 'if (recorded === own) return', 'return'],
    test: ['packages/citizen/test/lasting/consume-once.heavy.test.ts', 'is refused after the last instance'],
  },
  pastFault('changes-after-rebuild'),
  {
    name: 'forgotten-correction',
    edit: ['packages/citizen/src/lasting/gap.ts', 'await put(calls,', "if (after === 'switch') await put(calls,"],
    test: ['packages/citizen/test/watches/wrong-events.heavy.test.ts', 'rejects each call without onGap'],
  },
  {
    name: 'unheard-correction',
    edit: ['packages/citizen/src/lasting/gap.ts', '() => correct(parts, job, order)', '() => {}'],
    test: ['packages/citizen/test/watches/wrong-events.heavy.test.ts', 'if the correction comes'],
  },
  {
    name: 'cursor-lost-in-restore',
    edit: ['packages/citizen/src/lasting/gap.ts', 'value !== null && placeOf(', 'value === null || placeOf('],
    test: ['packages/citizen/test/lasting/consume-restored.heavy.test.ts', 'which rebuilds its results'],
  },
  {
    name: 'later-duty-cleared',
    edit: [
      'packages/citizen/src/lasting/consumer.ts',
      'await work?.()',
      'if (work) return await work().then(() => this.#move(progress))',
    ],
    test: ['packages/citizen/test/lasting/consume-batches.heavy.test.ts', 'stored during onGap outlasts that run'],
  },
  pastFault('exit-before-signal'),
]
