import { execFile, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo, Socket } from 'node:net'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { promisify } from 'node:util'
import { DEADLINE_MS, eventually } from '../../../../testing/eventually.js'
import { HttpIsland } from '../../../../testing/http/http-island.ts'

// The lock of examples/python with a single address, which is a proxy that fails as a test tells it to.

const PRELUDE = `
import sys, time
from paxon_lock import Lock
sys.argv[0] = "/jobs/nächtlich.py"
Lock.pause = 0.02
def lock(ttl=600, **more): return Lock(sys.argv[1], sys.argv[2], ttl=ttl, wait=float(sys.argv[3]), **more)
def error_of(call):
    try: call()
    except Exception as error: return error
`

type Fault = (response: ServerResponse, forward: () => Promise<Response>) => unknown

let island: HttpIsland
let proxy: Server | undefined
let name = 'a&b +ü'
let asked: { route: string; agent: string | undefined; key: string; at: number }[]
/** What the first requests for the addresses of the priests get. */
let named: { url: string }[][]
const sockets = new Set<Socket>()
beforeAll(async () => {
  island = await HttpIsland.start()
})
beforeEach(() => {
  name += '!'
  asked = []
  named = []
  sockets.clear()
})
afterEach(() => proxy?.close().closeAllConnections())
afterAll(() => island.stop())

/** @param faults for the first requests of each route */
async function runJob(faults: Record<string, Fault[]>, waitSeconds = 15, job = 'with lock(): pass'): Promise<void> {
  proxy = createServer(async (request, response) => {
    const { url = '', method = '', headers } = request
    // A request to a forward proxy has a whole URL in place of a path.
    const route = url.startsWith('http:') ? 'proxied' : url.replace(/^\/v1\/|\?.*/g, '')
    sockets.add(request.socket)
    if (url.endsWith('/v1/priests')) return void response.end(JSON.stringify({ priests: named.shift() ?? [] }))
    const body = await text(request)
    const key = `${headers['idempotency-key'] ?? ''}`
    asked.push({ route, agent: headers['user-agent'], key, at: performance.now() })
    const hangUp = new AbortController()
    response.on('close', () => hangUp.abort())
    const forward = () =>
      island.open(url, { method, body, headers: key ? { 'idempotency-key': key } : {}, signal: hangUp.signal })
    const fault = faults[route]?.shift()
    if (fault) return void fault(response, forward)
    const answer = await forward().catch(() => null)
    response.writeHead(answer?.status ?? 502).end(await answer?.text().catch(() => ''))
  }).listen(0, '127.0.0.1')
  await once(proxy, 'listening')
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`
  const [cwd, env] = [join(__dirname, '../../../../examples/python'), { ...process.env, no_proxy: '*' }]
  await promisify(execFile)('python3', ['-B', '-c', PRELUDE + job, url, name, `${waitSeconds}`], {
    cwd,
    env,
    timeout: DEADLINE_MS,
  })
}

const breakOff: Fault = (response) => response.destroy()
const pass: Fault = async (response, forward) => response.end(await (await forward()).text())
const loseGrant: Fault = (response, forward) => forward().then(() => response.destroy())
const status = () => island.call('lockStatus', { name })
const requestsOf = (wanted: string) => asked.filter(({ route }) => route === wanted)
const keysOfLocks = () => new Set(requestsOf('lock').map(({ key }) => key))
const waiters = (count: number) => eventually(`${count} waiters`, async () => (await status()).waiting.length === count)

if (spawnSync('python3', ['--version']).status === 0) {
  test.each<[string, Record<string, Fault[]>]>([
    ['its priest restarts', { lock: [breakOff, breakOff, breakOff] }],
    ['its grant is lost', { lock: [loseGrant] }],
    ['its release fails', { end: [breakOff, (response) => response.writeHead(502).end('<html>')] }],
  ])('a job gets the lock and leaves it free, although %s', async (_, faults) => {
    await runJob(faults)
    expect(Object.values(faults).flat()).toEqual([])
    expect(await status()).toMatchObject({ holders: [], waiting: [] })
  })

  test('a job keeps its place in the queue from one attempt to the next', async () => {
    const { lease } = await island.call('lock', { name, ttlMs: 600_000 })
    const overtake = async () => {
      await waiters(1)
      const later = island.call('lock', { name, value: 'later' })
      await waiters(2)
      const attempts = requestsOf('lock').length
      await eventually('two more attempts', () => requestsOf('lock').length > attempts + 1)
      expect((await status()).waiting).toEqual(['', 'later'])
      await island.call('end', { lease })
      await island.call('end', { lease: (await later).lease })
    }
    await Promise.all([runJob({}, 15, 'Lock.request_timeout = 1\nwith lock(): pass'), overtake()])
    expect([keysOfLocks().size, requestsOf('end').length]).toEqual([1, 1])
  })

  test('a job whose lost grant has ended asks with a new key', async () => {
    const loseAndEnd: Fault = async (response, forward) => {
      await island.call('end', { lease: JSON.parse(await (await forward()).text()).lease })
      response.destroy()
    }
    await runJob({ lock: [loseAndEnd] })
    expect([requestsOf('lock').length, keysOfLocks().size]).toEqual([3, 2])
  })

  test.each([
    ['is interrupted', 15, 'signal.setitimer(signal.ITIMER_REAL, 1)', 'KeyboardInterrupt'],
    ['has waited for as long as one attempt lasts', 1, 'Lock.request_timeout = 1', 'Refused'],
  ])('a job that %s leaves the queue', async (_, waitSeconds, setUp, error) => {
    await island.call('lock', { name, ttlMs: 600_000 })
    const job = `import signal\nsignal.signal(signal.SIGALRM, signal.default_int_handler)\n${setUp}\nwith lock(): pass`
    await expect(runJob({}, waitSeconds, job)).rejects.toMatchObject({ stderr: expect.stringContaining(error) })
    expect(await status()).toMatchObject({ waiting: [] })
  })

  test('an interrupted job asks again if its withdrawal gets 504', async () => {
    await island.call('lock', { name, ttlMs: 600_000 })
    const wait: Fault = (_, forward) => forward().catch(() => {})
    const job = `
import signal
signal.signal(signal.SIGALRM, signal.default_int_handler)
signal.setitimer(signal.ITIMER_REAL, 1)
with lock(): pass`
    const ran = runJob({ lock: [wait, (response) => response.writeHead(504).end()] }, 15, job)
    await expect(ran).rejects.toMatchObject({ stderr: expect.stringContaining('KeyboardInterrupt') })
    expect(await status()).toMatchObject({ waiting: [] })
  })

  test('a job names itself, and heeds Retry-After', async () => {
    await runJob({ lock: [(response) => response.writeHead(503, { 'retry-after': '1' }).end()] })
    const [first = 0, second = 0] = requestsOf('lock').map(({ at }) => at)
    expect(second - first).toBeGreaterThan(1_000)
    expect(new Set(asked.map(({ agent }) => agent))).toEqual(new Set(['n%C3%A4chtlich.py']))
  })

  test('a job that does not wait asks once for a lock that is held', async () => {
    await island.call('lock', { name, ttlMs: 600_000 })
    await expect(runJob({}, 0)).rejects.toThrow('Refused')
    expect(asked.map(({ route }) => route)).toEqual(['lock'])
  })

  test('a job gives up when its wait has ended', async () => {
    await expect(runJob({ lock: Array(1_000).fill(breakOff) }, 0.2)).rejects.toThrow('Unavailable')
  })

  test('thirty jobs take turns, also after one whose process has ended and one that has raised', async () => {
    const jobs = `
from concurrent.futures import ThreadPoolExecutor
coins = [30]
def take(job):
    with lock():
        if job == 0: raise OSError("the database is down")
        left = coins[0]
        time.sleep(0.005)
        coins[0] = left - 1
with ThreadPoolExecutor(30) as workers:
    for job in range(30): workers.submit(take, job)
assert coins == [1], coins`
    await runJob({}, 15, 'import os\nwith lock(ttl=1): os._exit(0)')
    proxy?.close()
    await runJob({}, 15, jobs)
    expect(await status()).toMatchObject({ holders: [], waiting: [] })
  })

  test('threads that share a Lock take turns, each with a token of its own', async () => {
    const job = `
from concurrent.futures import ThreadPoolExecutor
shared, coins, tokens = lock(), [12], []
shared.wait = float("inf")
def take(_):
    with shared:
        left = coins[0]
        time.sleep(0.01)
        shared.check()
        coins[0] = left - 1
        tokens.append(shared.token)
with ThreadPoolExecutor(4) as threads: list(threads.map(take, range(12)))
assert coins == [0] and tokens == sorted(set(tokens)), (coins, tokens)`
    await runJob({}, 15, job)
    expect([requestsOf('lock').length, requestsOf('end').length]).toEqual([12, 12])
  })

  test('threads get a shared Lock in order of arrival, and its last holder goes to the end of the queue', async () => {
    const job = `
import os, threading
shared, order = lock(), []
def use(who):
    with shared: order.append(who)
threads = [threading.Thread(target=use, args=[who]) for who in "abc"]
with shared:
    for thread in threads:
        thread.start()
        while sys._current_frames()[thread.ident].f_code.co_name not in ("take", "wait"): time.sleep(0.01)
        time.sleep(0.05)
    # Keep running after the release, as a thread does on a machine with idle cores.
    sys.setswitchinterval(10)
    if hasattr(os, "SCHED_BATCH"):
        for thread in threads: os.sched_setscheduler(thread.native_id, os.SCHED_BATCH, os.sched_param(0))
use("holder")
for thread in threads: thread.join()
assert order == ["a", "b", "c", "holder"], order`
    await runJob({}, 15, job)
  })

  test('the next thread gets a shared Lock at once, even if it was the last to go back to sleep', async () => {
    const job = `
import threading
shared = lock()
def use():
    with shared: pass
threads = [threading.Thread(target=use, daemon=True) for _ in range(2)]
with shared:
    changed = shared._grant.turn._changed
    def await_sleepers(count):
        while len(changed._waiters) < count: time.sleep(0.01)
    for count, thread in enumerate(threads, 1):
        thread.start()
        await_sleepers(count)
    # A thread that gives up wakes the others, and they go back to sleep in any order. This forces the reverse one.
    with changed: changed.notify()
    await_sleepers(2)
for thread in threads:
    thread.join(10)
    assert not thread.is_alive()`
    await runJob({}, 60, job)
  })

  test('a thread that times out or is interrupted leaves the queue of a shared Lock', async () => {
    const job = `
import signal
from concurrent.futures import ThreadPoolExecutor
shared, holder = lock(), ThreadPoolExecutor(1)
holder.submit(shared.__enter__).result()
shared.wait = 0.05
assert error_of(shared.__enter__).code == "LOCKED"
shared.wait = 15
signal.signal(signal.SIGALRM, signal.default_int_handler)
try:
    signal.setitimer(signal.ITIMER_REAL, 0.2)
    shared.__enter__()
except KeyboardInterrupt: pass
holder.submit(shared.__exit__, None, None, None).result()
shared.wait = 0
holder.submit(shared.__enter__).result()
holder.submit(shared.__exit__, None, None, None).result()`
    await runJob({}, 15, job)
    expect(requestsOf('lock')).toHaveLength(2)
  })

  test('each exception survives pickling, which multiprocessing needs to report it', async () => {
    const job = `
import pickle
from paxon_lock import LockLost, Refused, Unavailable
class Busy(Refused):
    def __init__(self, message): super().__init__({"code": "LOCKED", "message": message})
for error in Refused({"code": "LOCKED", "message": "held"}), Busy("busy"), Unavailable("down", 3, True), LockLost("purse"):
    error.job = 7
    copy = pickle.loads(pickle.dumps(error))
    assert (type(copy), copy.args, vars(copy)) == (type(error), error.args, vars(error)), copy`
    await runJob({}, 15, job)
  })

  test('a second entry fails, in the same thread at once and in another after its wait, and the lock stays held', async () => {
    const job = `
from concurrent.futures import ThreadPoolExecutor
with lock() as shared, ThreadPoolExecutor(1) as other:
    again = error_of(shared.__enter__)
    assert isinstance(again, RuntimeError) and "reentrant" in str(again), again
    shared.wait, begun = 0.1, time.monotonic()
    assert other.submit(error_of, shared.__enter__).result().code == "LOCKED"
    assert time.monotonic() - begun >= 0.1
    other.submit(shared.check).result()
assert type(error_of(shared.check)).__name__ == "LockLost"`
    await runJob({}, 15, job)
    expect(asked.map(({ route }) => route)).toEqual(['lock', 'end'])
  })

  test('a Lock can be entered again after a refused request and after a refused release', async () => {
    const refuse: Fault = (response) => response.writeHead(403).end()
    const job = `
shared = lock()
def use():
    with shared: pass
assert [type(error_of(use)).__name__ for _ in range(3)] == ["Refused", "Refused", "NoneType"]`
    const endAndRefuse: Fault = (response, forward) => forward().then(() => refuse(response, forward))
    await runJob({ lock: [refuse], end: [endAndRefuse] }, 15, job)
  })

  test('a Lock can be entered again after no priest has answered', async () => {
    const job = `
shared = lock()
shared.wait = 0
assert type(error_of(shared.__enter__)).__name__ == "Unavailable"
shared.wait = 15
with shared: pass`
    // The first break is that of a kept connection, after which the request is repeated.
    await runJob({ lock: [breakOff, breakOff] }, 15, job)
  })

  test('a copy of a Lock and a forked child have turns of their own', async () => {
    const job = `
import copy, multiprocessing, pickle
def use(each):
    with each: pass
with lock() as held:
    for other in copy.copy(held), copy.deepcopy(held), pickle.loads(pickle.dumps(held)):
        other.name += " too"
        use(other)
    child = multiprocessing.get_context("fork").Process(target=use, args=[held])
    child.start()
child.join()
assert child.exitcode == 0`
    await runJob({}, 15, job)
    expect(requestsOf('end')).toHaveLength(5)
  })

  test('a forked child that leaves the block releases nothing, even if another thread was changing the queue', async () => {
    const job = `
import os, signal
from concurrent.futures import ThreadPoolExecutor
with lock() as held, ThreadPoolExecutor(1) as other:
    mutex = held._grant.turn._changed
    other.submit(mutex.acquire).result()
    if os.fork() == 0:
        signal.alarm(10)
        held.__exit__(None, None, None)
        os._exit(0)
    other.submit(mutex.release).result()
    assert os.wait()[1] == 0`
    await runJob({}, 15, job)
    expect(requestsOf('end')).toHaveLength(1)
  })

  test('a forked child that leaves the block after the lock has run out gets LockLost', async () => {
    const job = `
import os
with lock() as held:
    if os.fork() == 0:
        held._grant.valid_until = time.monotonic()
        os._exit(type(error_of(lambda: held.__exit__(None, None, None))).__name__ != "LockLost")
    assert os.wait()[1] == 0`
    await runJob({}, 15, job)
    expect(requestsOf('end')).toHaveLength(1)
  })

  test('the Locks of a process share one connection, and replace it once it is closed', async () => {
    const answerAndClose: Fault = async (response, forward) => {
      const { socket } = response
      response.end(await (await forward()).text(), () => socket?.destroy())
    }
    const job = 'for _ in range(3):\n    with lock(): pass'
    await runJob({}, 0, job)
    expect(sockets.size).toBe(1)
    proxy?.close()
    await runJob({ end: [answerAndClose] }, 0, job)
    expect([sockets.size, requestsOf('lock').length]).toEqual([3, 6])
  })

  test('a job goes on at a priest that it has learnt of, and forgets a removed one', async () => {
    const priest = { url: island.url }
    named = [[{ url: 'http://127.0.0.1:1' }, priest], [priest]]
    const job = `
with lock(): pass
with lock() as second: assert len(second.urls) == 3, second.urls
import paxon_lock
paxon_lock._learnt_urls[(sys.argv[1],)] = (0, second.urls)
with lock() as third: assert sorted(third.urls) == sorted([sys.argv[1], "${island.url}"]), third.urls`
    await runJob({ lock: [pass, ...Array(9).fill(breakOff)] }, 0, job)
    expect(await status()).toMatchObject({ holders: [], waiting: [] })
  })

  test('a job is told of the refusal that kept it from the lock, or that lost it', async () => {
    const refuse =
      (status: number, code: string, reason?: string): Fault =>
      (response) =>
        response.writeHead(status).end(JSON.stringify({ error: { code, reason, message: 'not now' } }))
    const job = `
error = error_of(lock().__enter__)
assert (error.code, error.reason) == ("OVERLOADED", "account-limit") and "No priest" not in str(error), error
held = lock(ttl=2).__enter__()
held._grant.done.wait()
assert error_of(held.check).__cause__.code == "WRONG_SECRET"`
    await runJob({ lock: [refuse(503, 'OVERLOADED', 'account-limit')], renew: [refuse(401, 'WRONG_SECRET')] }, 0, job)
  })

  test('the proxy of the environment gets a request only if the job asks for that', async () => {
    const job = `
import os
os.environ.update(http_proxy=sys.argv[1], no_proxy="")
with lock(): pass
assert type(error_of(lock(use_proxy=True).__enter__)).__name__ == "Refused"`
    await runJob({ proxied: [(response) => response.writeHead(403).end()] }, 15, job)
    expect(asked.map(({ route }) => route)).toEqual(['lock', 'end', 'proxied'])
  })

  test('a job whose renewals find no majority learns that its lock is lost', async () => {
    const faults: Record<string, Fault[]> = {}
    const noMajority: Fault = (response) => response.writeHead(503).end()
    faults.outage = [
      (response) => {
        faults.renew = Array(1_000).fill(noMajority)
        response.end()
      },
    ]
    const job = `
from urllib.request import urlopen
with lock(ttl=1):
    urlopen(sys.argv[1] + "/v1/outage")
    time.sleep(1)`
    await expect(runJob(faults, 15, job)).rejects.toThrow('LockLost')
  })
} else console.warn('Left out for want of python3: the lock of examples/python')
