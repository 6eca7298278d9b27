import { nameOf } from '@paxon/synod'
import type { PriestStatus } from '@paxon/wire'

/** The status of a legislator that holds no decree and hears no president, unless `more` says otherwise. */
export const legislator = (name: string, more: Partial<PriestStatus> = {}): PriestStatus => ({
  name: nameOf(name),
  incarnation: 1,
  url: '',
  present: true,
  role: 'legislator',
  state: 'legislator',
  why: null,
  president: null,
  ballot: null,
  passed: 0,
  applied: 0,
  law: null,
  lag: 0,
  ledgerBytes: 0,
  rss: 0,
  pid: 1,
  ...more,
})
