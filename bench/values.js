/**
 * A JSON document of exactly so many bytes, such as programs store. About every fifth character is a quote, which a
 * system must escape if it carries the value inside JSON of its own.
 */
function documentOf(bytes) {
  const document = { services: [], note: '' }
  const room = () => bytes - JSON.stringify(document).length
  for (let id = 0, left = room(); ; id++) {
    const service = { id, name: `service-${id}`, on: true }
    left -= JSON.stringify(service).length + 1
    if (left < 0) return JSON.stringify({ ...document, note: '.'.repeat(room()) })
    document.services.push(service)
  }
}

/** The value of a write, unless its load names another. */
export const VALUE = documentOf(200)
export const MEDIUM_VALUE = documentOf(4_000)
export const LARGE_VALUE = documentOf(100_000)
