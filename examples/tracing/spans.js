import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { SpanKind, SpanStatusCode } from '@opentelemetry/api'

/**
 * Makes a span of each call of every citizen in this process. A call starts in the context of its caller, so its span
 * is a child of the one that is active there.
 *
 * @param {import('@opentelemetry/api').Tracer} tracer
 * @returns {() => void} ends the tracing
 */
export function traceCalls(tracer) {
  const spans = new WeakMap()
  const onStart = (call) => spans.set(call, tracer.startSpan(`paxon ${call.kind}`, { kind: SpanKind.CLIENT }))
  const onEnd = (call) => {
    const span = spans.get(call)
    // The call had started before the tracing.
    if (span === undefined) return
    span.setAttribute('paxon.attempts', call.attempts)
    if (call.priest !== null) span.setAttribute('paxon.priest', call.priest)
    if (call.decree !== null) span.setAttribute('paxon.decree', call.decree)
    if (call.code !== null) span.setAttribute('error.type', call.code).setStatus({ code: SpanStatusCode.ERROR })
    span.end()
  }
  subscribe('paxon:call:start', onStart)
  subscribe('paxon:call:end', onEnd)
  return () => {
    unsubscribe('paxon:call:start', onStart)
    unsubscribe('paxon:call:end', onEnd)
  }
}
