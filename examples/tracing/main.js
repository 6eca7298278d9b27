import { ConsoleSpanExporter, NodeTracerProvider, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-node'
import { Citizen } from 'paxon/client'
import { traceCalls } from './spans.js'

// A service would send its spans to a collector instead.
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(new ConsoleSpanExporter())] })
provider.register()
const tracer = provider.getTracer('shop')
traceCalls(tracer)

const [, , ...at] = process.argv
const citizen = await Citizen.connect({ at: at.length > 0 ? at : ['ws://127.0.0.1:4701'] })
await tracer.startActiveSpan('paint', async (span) => {
  await citizen.put('colour', 'blue')
  await citizen.get('colour')
  span.end()
})
citizen.close()
await provider.shutdown()
