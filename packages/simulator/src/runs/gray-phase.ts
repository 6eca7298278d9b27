import { LastingFaults } from '../faults/faults.ts'
import type { GrayPlan } from '../faults/plan.ts'
import { Chance } from '../world/chance.ts'
import type { SimulatedCitizen } from '../world/citizens.ts'
import type { PriestHost, World } from '../world/hosts.ts'
import type { Site } from './site.ts'
import { becomesWhole, pass } from './waits.ts'

/** After this long without a fault, all election timeouts are back to normal. */
const CALM_MS = 33_000
/** The interval of small writes at each priest, and how long they run before the faults begin. */
const WRITE_EVERY_MS = 400
const WARM_UP_MS = 1_500
/** The write pause allowed for failover, excluding link and disk latency. */
const FAILOVER_MS = 3_000
/** The traffic allowed per peer for heartbeats and small writes, in both directions together. */
const SMALL_BYTES_PER_MS = 17
/**
 * The traffic allowed from each priest to each other for the checksum lists that detect divergence. A list has up to
 * 385 bytes, and is sent once a second and after each pause of 100 ms between decrees.
 */
const DIGEST_BYTES_PER_MS = 385 / 1_000 + 385 / 100
/**
 * The hellos (handshakes) allowed between each peer and a priest that restarts or is reconnected. Two connections need
 * four, and some are dialled twice. A hello grows with the ledgers that its sender remembers, so its bytes have no
 * bound.
 */
const HELLOS_PER_RETURN = 10
/** The hellos allowed from each peer to an absent priest, which accepts connections only to close them. */
const HELLOS_PER_MS = 5 / 1_000

/**
 * Injects lasting faults that leave a working majority, while clients write. The run fails with "no progress" if writes
 * pause too long, too many ballots are tried, or the priests send too many bytes or hellos. `allowanceOf` computes
 * these bounds.
 */
export async function runGrayPhase(site: Site): Promise<void> {
  const { world, legislators } = site
  const plan = world.plan.gray
  if (plan === null) return
  await becomesWhole(site)
  const { scheduler, links, monitor, verdict, trace } = world
  const chance = new Chance(`${world.plan.seed}`).split('gray')
  const names = legislators.map(({ name }) => name)
  links.steadyBytesPerMs = plan.bytesPerMs
  for (const { diskLatency } of legislators) diskLatency.steadyExtraMs = 0
  await pass(world, CALM_MS)

  const presides = ({ name, status }: PriestHost) => Number(plan.strikesPresident && status?.president === name)
  const order = chance.shuffled(legislators).sort((a, b) => presides(b) - presides(a))
  const slow = order.at(-1)
  if (slow !== undefined) slow.diskLatency.steadyExtraMs = plan.slowSyncMs
  const allowed = allowanceOf(world, plan, site.hosts.length)
  const writers = names.map((name) => site.citizen({ name: `g-${name}`, at: [name], learn: false }))
  const largeWriter = site.citizen({ name: 'g-large', at: names, learn: true })
  const faultsAt = scheduler.now + WARM_UP_MS
  let answeredAt = scheduler.now
  let isOver = false
  const answered = () => {
    answeredAt = scheduler.now
  }
  const write = (writer: SimulatedCitizen, key: string) => {
    if (isOver) return
    // The allowed pause is counted from the start of the faults. Extend an earlier write's deadline to match, or the
    // write could time out before its success is seen.
    const deadlineMs = allowed.pauseMs + Math.ceil(Math.max(0, faultsAt - scheduler.now))
    if (writer.openCalls === 0) writer.putSized(key, 0, deadlineMs, answered)
    scheduler.after(WRITE_EVERY_MS, () => write(writer, key))
  }
  for (const [i, writer] of writers.entries())
    scheduler.after(chance.between(0, WRITE_EVERY_MS), () => write(writer, `g${i}`))
  await pass(world, WARM_UP_MS)

  // Count by the promises, because `status.ballot` is null at every priest during an election.
  const round = () => Math.max(...legislators.map(({ status }) => Number(status?.promised?.[0] ?? 0)))
  const starts = () => legislators.reduce((sum, host) => sum + host.starts, 0)
  const before = { at: scheduler.now, round: round(), starts: starts(), bytes: links.bytesBetweenPriests }
  const traffic = { digestBytes: 0, hellos: 0, helloBytes: 0 }
  monitor.traffic = traffic
  const lasting = new LastingFaults(world, legislators, chance)
  trace.log(scheduler.now, '*', 'gray failures begin')
  lasting.begin(plan.faults, order)
  if (plan.valueBytes > 0)
    scheduler.after(plan.valueAfterMs, () =>
      largeWriter.putSized('large', plan.valueBytes, 2 * allowed.pauseMs, answered),
    )
  answered()
  const isPaused = () => scheduler.now - answeredAt > allowed.pauseMs
  await pass(world, allowed.phaseMs, isPaused)

  const ballots = Math.max(0, round() - before.round)
  monitor.traffic = null
  const { digestBytes, hellos, helloBytes } = traffic
  const bytes = links.bytesBetweenPriests - before.bytes - digestBytes - helloBytes
  // A priest that has fallen behind and receives a snapshot closes its connections while it opens its ledger again.
  const closedMs = legislators
    .flatMap(({ reopenings }) => reopenings)
    .map(({ from, to }) => (to ?? scheduler.now) - Math.max(from, before.at))
    .filter((ms) => ms > 0)
  // A partly received value is lost with its connection, so each reconnect may resend the whole value.
  const returns = starts() - before.starts + lasting.reconnections + closedMs.length
  const bytesMax = allowed.bytes(ballots) + returns * plan.valueBytes
  const hellosMax = allowed.hellos(
    returns,
    closedMs.reduce((sum, ms) => sum + ms, 0),
  )
  const fail = (what: string) => verdict.noProgress(`${what} in the gray phase (${lasting.text || 'all are present'})`)
  if (isPaused()) fail(`no write passed for ${allowed.pauseMs} ms`)
  else if (ballots > allowed.ballots) fail(`${ballots} ballots were tried, and not at most ${allowed.ballots},`)
  else if (hellos > hellosMax) fail(`priests sent ${hellos} hellos, and not at most ${hellosMax},`)
  else if (bytes > bytesMax) fail(`priests sent ${bytes} bytes, and not at most ${bytesMax},`)
  else if (digestBytes > allowed.digestBytes)
    fail(`priests sent ${digestBytes} bytes of digests, and not at most ${allowed.digestBytes},`)
  if (!verdict.isClean) return
  isOver = true
  lasting.end()
  for (const writer of [...writers, largeWriter]) writer.close()
  for (const { diskLatency } of legislators) diskLatency.steadyExtraMs = null
}

function allowanceOf({ plan: { links, priests, rollChanges } }: World, plan: GrayPlan, priestCount: number) {
  const all = [...priests, ...(rollChanges?.spares ?? [])]
  const farthestMs = Math.max(...all.map(({ name }) => links.distanceMs[name] ?? 0))
  const roundTripMs = 2 * (2 * farthestMs + links.latencyMs + links.jitterMs)
  const syncMs = plan.slowSyncMs + 1.5 * Math.max(...all.map(({ disk }) => disk.syncMs))
  const hasFaults = plan.faults.length > 0 || plan.slowSyncMs > 0
  // How often a value may cross a link. It is forwarded to the president and proposed. If the president fails, it also
  // travels in a LastVote, the next ballot and the client's retry.
  const ways = hasFaults ? 5 : 2.25
  const pauseMs = Math.ceil(FAILOVER_MS + 10 * roundTripMs + 6 * syncMs + (ways * plan.valueBytes) / plan.bytesPerMs)
  const phaseMs = plan.valueAfterMs + pauseMs + FAILOVER_MS
  // Extra ballots allowed if a priest is `lastResort` (presides only when no other can). Once elected it hands over to
  // a successor, and again whenever a faulty successor fails.
  const handovers = all.some(({ lastResort }) => lastResort) ? 1 + 2 * plan.faults.length : 0
  const absent = plan.faults.filter((fault) => fault === 'absent').length
  return {
    pauseMs,
    phaseMs,
    ballots: 4 * plan.faults.length + (plan.slowSyncMs > 0 ? 2 : 0) + handovers,
    digestBytes: Math.ceil(priestCount * (priestCount - 1) * DIGEST_BYTES_PER_MS * phaseMs),
    hellos: (returns: number, closedMs: number) =>
      Math.ceil(
        (priestCount - 1) * (HELLOS_PER_RETURN * (returns + 1) + HELLOS_PER_MS * (absent * phaseMs + closedMs)),
      ),
    bytes: (ballots: number) =>
      Math.ceil((priestCount - 1) * (SMALL_BYTES_PER_MS * phaseMs + (ways + 2 * ballots) * plan.valueBytes)),
  }
}
