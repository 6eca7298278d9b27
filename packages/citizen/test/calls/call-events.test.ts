import { AsyncLocalStorage } from 'node:async_hooks'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { context, SpanStatusCode } from '@opentelemetry/api'
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node'
import type { CallEvent } from '@paxon/citizen'
import { TestParliament } from '@paxon/simulator'
import { traceCalls } from '../../../../examples/tracing/spans.js'
import { citizenOf, failure, settled } from '../../../../testing/citizen/citizen.ts'
import { Island } from '../../../../testing/priest/island.ts'

const NAMES = ['alpha', 'beta', 'gamma']

describe('the diagnostics channels', () => {
  let started: CallEvent[]
  let ended: CallEvent[]
  const onStart = (event: unknown) => void started.push(event as CallEvent)
  const onEnd = (event: unknown) => void ended.push(event as CallEvent)
  beforeEach(() => {
    started = []
    ended = []
    subscribe('paxon:call:start', onStart)
    subscribe('paxon:call:end', onEnd)
  })
  afterEach(() => {
    unsubscribe('paxon:call:start', onStart)
    unsubscribe('paxon:call:end', onEnd)
  })

  test('get one object for the start and the end of a call, and nothing of its key or value', async () => {
    const island = await Island.founded(...NAMES)
    const priest = island.president.name
    const citizen = citizenOf(island, [priest])
    const put = citizen.put('key', 'value')
    expect([started.length, ended.length]).toEqual([1, 0])
    const { decree } = await settled(island, put)
    await settled(island, citizen.get('key'))
    await settled(island, citizen.status())
    expect(ended).toEqual([
      { kind: 'petition', decree, priest, attempts: 1, code: null },
      { kind: 'inquiry', decree: expect.any(Number), priest, attempts: 1, code: null },
      { kind: 'status', decree: null, priest, attempts: 1, code: null },
    ])
    expect(ended.map((event) => started.indexOf(event))).toEqual([0, 1, 2])
  })

  test('tell the attempts of a call that outlives its president', async () => {
    const island = await Island.founded(...NAMES)
    const { president, follower } = island
    const citizen = citizenOf(island, [follower.name])
    await settled(island, citizen.put('key', 'first'))
    president.freeze()
    const { decree } = await settled(island, citizen.put('key', 'second'))
    expect(ended[1]).toMatchObject({ decree, code: null })
    expect(ended[1]?.attempts).toBeGreaterThan(1)
  })

  test('end each call once with its error, however it fails', async () => {
    const island = await Island.founded('alpha')
    const citizen = citizenOf(island, ['alpha'])
    await settled(island, citizen.limitMemory(2 ** 20))
    started = []
    ended = []
    await failure(
      island,
      citizen.put('key', '€'.repeat(300_000)).then(() => citizen.put('other', '€'.repeat(300_000))),
    )
    await failure(island, citizen.get('key', { signal: AbortSignal.abort() }))
    island.host('alpha').kill()
    await island.pass(10)
    await failure(island, citizen.get('key', { deadlineMs: 200 }))
    const open = failure(island, citizen.get('key'))
    citizen.close()
    await open
    await failure(island, citizen.get('key'))
    expect(ended.map(({ code }) => code)).toEqual([
      null,
      'REFUSED_BY_LAW',
      'ABORTED',
      'UNREACHABLE',
      'CLOSED',
      'CLOSED',
    ])
    expect(started).toEqual(ended)
  })
})

test('what a citizen does in the background runs in the context of no caller', async () => {
  const caller = new AsyncLocalStorage<string>()
  await using parliament = await TestParliament.start({ priests: 1 })
  const citizen = await caller.run('ada', () => parliament.connect())
  const config = caller.run('ada', () => citizen.mirror({ prefix: 'config/' }))
  const ofWork = await caller.run('ada', () => citizen.lock('a', () => caller.getStore(), { ttlMs: 2_000 }))
  const held = await caller.run('bob', () => citizen.acquire('b', { ttlMs: 2_000 }))
  await config.ready
  const changed = new Promise((resolve) => config.onChange(() => resolve(caller.getStore())))
  await caller.run('eve', () => citizen.put('config/log', 'debug'))
  const contexts: unknown[] = []
  for (const name of ['paxon:call:start', 'paxon:call:end'])
    await new Promise<void>((resolve) =>
      subscribe(name, function note() {
        contexts.push(caller.getStore())
        unsubscribe(name, note)
        resolve()
      }),
    )
  expect([ofWork, await changed, ...contexts]).toStrictEqual(['ada', undefined, undefined, undefined])
  await held.release()
})

test('examples/tracing makes a span of each call, as a child of the span of its caller', async () => {
  const exporter = new InMemorySpanExporter()
  const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] })
  provider.register()
  const tracer = provider.getTracer('test')
  const stop = traceCalls(tracer)
  const island = await Island.founded('alpha')
  const citizen = citizenOf(island, ['alpha'])
  const work = tracer.startActiveSpan('work', async (span) => {
    const { decree } = await citizen.put('key', 'value')
    await citizen.get('key', { signal: AbortSignal.abort() }).catch(() => {})
    return { decree, spanId: span.spanContext().spanId }
  })
  const { decree, spanId } = await settled(island, work)
  stop()
  await settled(island, citizen.get('key'))
  await provider.forceFlush()
  context.disable()
  expect(exporter.getFinishedSpans()).toMatchObject([
    {
      name: 'paxon petition',
      parentSpanContext: { spanId },
      attributes: { 'paxon.decree': decree, 'paxon.priest': 'alpha', 'paxon.attempts': 1 },
    },
    {
      name: 'paxon inquiry',
      parentSpanContext: { spanId },
      attributes: { 'error.type': 'ABORTED' },
      status: { code: SpanStatusCode.ERROR },
    },
  ])
})
