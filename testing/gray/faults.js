import { setTimeout as sleep } from 'node:timers/promises'
import { cut, delaySyncs, drop, mendLinks, narrow, PEER_PORT } from './hosts.js'

/**
 * @typedef {import('./hosts.js').Host} Host
 * @typedef {object} Scene
 * @property {Host[]} all the president, and then the followers
 * @property {Host} president
 * @property {Host} follower the first one
 * @property {Host} last the last follower. No fault keeps it from a majority, so etcd's client uses it by default.
 * @property {Host} clients where the clients run
 * @property {import('./writer.js').Writer} writer
 * @property {number} n
 *
 * @typedef {object} Fault
 * @property {string} title in which N stands for `n`
 * @property {number} [n] the default of the number that `NAME=N` sets
 * @property {number} [priests] 3 by default
 * @property {number} [seconds] how long it is watched at least; 10 by default
 * @property {(scene: Scene) => unknown} [prepare] runs before the measurement
 * @property {(scene: Scene) => unknown} strike begins the measurement, which does not end before this has
 * @property {true} [isOfDisks]
 * @property {true} [marksLast] `last` has `--last-resort`, which etcd lacks
 * @property {true} [isOutage] no lock can be expected to outlast it
 * @property {true} [usesPresident] etcd's client stays at the leader, where Paxon's is too
 * @property {'follower' | 'last'} [writerAt] where the writer of either system is when the fault begins
 * @property {true} [probesFollower] the result says whether `follower` claims to be ready, and whether it is of use
 */

const LARGE_BYTES = 1_000_000
const FOR_EVER_MS = 1e9
const FLAPS = 4

/** @type {Record<string, Fault>} */
export const FAULTS = {
  calm: { title: 'none', seconds: 4, strike() {} },
  'large-value-of-two': {
    title: 'a value of 1 MB on links of N Mbit/s, with one priest away',
    n: 2,
    usesPresident: true,
    prepare: ({ all, follower, clients }) => cut([follower], [...all, clients]),
    strike: putLarge,
  },
  'large-value': {
    title: 'a value of 1 MB on links of N Mbit/s, with all present',
    n: 8,
    seconds: 6,
    usesPresident: true,
    strike: putLarge,
  },
  outage: {
    title: 'the network between priests is back after N s',
    n: 15,
    seconds: 4,
    isOutage: true,
    async prepare({ all, n }) {
      await drop(all, all)
      await sleep(1000 * n)
    },
    strike: ({ all }) => mendLinks(all),
  },
  'lagging-hub': {
    title: 'of five priests, only one that lags by N writes reaches a majority',
    n: 5000,
    priests: 5,
    async prepare({ all, last, writer, n }) {
      await cut([last], all)
      await writer.fill(n)
    },
    async strike({ all, president, last }) {
      // The hub comes back last, or the president would help it to catch up.
      await cut([president], all)
      await mendLinks(all, (from, to) => [from, to].includes(last) && ![from, to].includes(president))
    },
  },
  'disk-hangs': {
    title: "the president's disk hangs",
    isOfDisks: true,
    seconds: 6,
    strike: ({ president }) => delaySyncs(president, FOR_EVER_MS),
  },
  'disk-hangs-one-slow': {
    title: "the president's disk hangs, and one follower's syncs take N ms",
    n: 400,
    isOfDisks: true,
    async prepare({ follower, n }) {
      await delaySyncs(follower, n)
      await sleep(1500)
    },
    strike: ({ president }) => delaySyncs(president, FOR_EVER_MS),
  },
  'disk-slow': {
    title: "the president's syncs take N ms",
    n: 500,
    isOfDisks: true,
    seconds: 20,
    strike: ({ president, n }) => delaySyncs(president, n),
  },
  ...atBothFollowers('no-dial-out', {
    title: 'a follower cannot dial out',
    probesFollower: true,
    strike: ({ all, follower }) => drop([follower], all, `tcp dport ${PEER_PORT}`),
  }),
  hub: {
    title: 'of five priests, only one follower reaches a majority',
    priests: 5,
    strike: ({ all }) => drop(all.slice(0, -1), all.slice(0, -1)),
  },
  'marked-hub': {
    title: 'of five priests, only a follower with --last-resort reaches a majority',
    priests: 5,
    marksLast: true,
    strike: ({ all }) => drop(all.slice(0, -1), all.slice(0, -1)),
  },
  ...atBothFollowers('chain', {
    title: 'the link between the president and one follower is cut',
    strike: ({ president, follower }) => cut([president], [follower]),
  }),
  'deaf-president': {
    title: 'packets from the followers to the president are dropped',
    strike: ({ all, president }) => drop(all, [president]),
  },
  'mute-president': {
    title: 'packets from the president to the followers are dropped',
    strike: ({ all, president }) => drop([president], all),
  },
  loss: {
    title: 'N % of the packets between priests are lost',
    n: 10,
    seconds: 20,
    usesPresident: true,
    strike: ({ all, n }) => drop(all, all, `numgen random mod 1000 lt ${Math.round(10 * n)}`),
  },
  flapping: {
    title: `the first president is cut off for N s and back for as long, ${FLAPS} times`,
    n: 2,
    async strike({ all, president, n }) {
      for (let flap = 0; flap < FLAPS; flap++) {
        await cut([president], all)
        await sleep(1000 * n)
        await mendLinks(all)
        await sleep(1000 * n)
      }
    },
  },
}

/**
 * A fault of one follower matters most to the clients of that one, so both places are measured.
 * @param {string} name @param {Fault} fault @returns {Record<string, Fault>}
 */
function atBothFollowers(name, fault) {
  return {
    [name]: { ...fault, title: `${fault.title}; the client is at that follower`, writerAt: 'follower' },
    [`${name}-aside`]: { ...fault, title: `${fault.title}; the client is at the other`, writerAt: 'last' },
  }
}

/** @param {Scene} scene */
async function putLarge({ all, writer, n }) {
  await narrow(all, 1000 * n)
  await writer.putLarge(LARGE_BYTES)
}

/** @param {string} text NAME or NAME=N @returns {Fault} @throws if there is no such fault */
export function faultOf(text) {
  const [name, given] = text.split('=')
  if (!Object.hasOwn(FAULTS, name)) throw new Error(`There is no fault ${name}.`)
  const fault = FAULTS[name]
  if (given !== undefined && fault.n === undefined) throw new Error(`The fault ${name} takes no number.`)
  const n = Number(given ?? fault.n)
  if (given !== undefined && !(n > 0)) throw new Error(`The fault ${name} takes a number above 0, not ${given}.`)
  return { priests: 3, seconds: 10, ...fault, n, title: fault.title.replace(/\bN\b/, n.toLocaleString('en-US')) }
}
