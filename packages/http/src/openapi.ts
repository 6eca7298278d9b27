import * as z from 'zod'
import { ERROR_STATUSES } from './error-statuses.ts'
import { REPLAYED_HEADER } from './idempotency.ts'
import { JSON_TYPE, TEXT_TYPE } from './open-request.ts'
import { KEY_PATH, type Route, takesKey } from './route-builders.ts'
import { GET_HEADERS, ROUTES } from './routes.ts'
import * as s from './schemas.ts'

export const OPENAPI_PATH = '/v1/openapi.json'

const CONDITIONS = ['If-Match', 'If-None-Match'].map((name) => ({
  name,
  in: 'header',
  description: '*, or versions in quotation marks, as in ETag.',
  schema: { type: 'string' },
}))

const IDEMPOTENCY_KEY = {
  name: 'Idempotency-Key',
  in: 'header',
  description: `A text of your own for this request, such as a UUID. The request then takes effect once, and a repeat within ten minutes gets the first result, with the header ${REPLAYED_HEADER}.`,
  schema: { type: 'string', minLength: 1 },
}

const CONVERSION: z.core.ToJSONSchemaParams = {
  // In input mode, result schemas allow extra fields, which later releases may add.
  io: 'input',
  // Code generators default to 32-bit integers, but after a restore, versions and tokens exceed 50 bits.
  override: ({ jsonSchema }) => {
    if (jsonSchema.type === 'integer') jsonSchema.format = 'int64'
  },
}

let text: string | null = null

/** Returns the OpenAPI 3.1 document, generated from the routes' validation schemas. */
export function openApiText(): string {
  text ??= `${JSON.stringify(description())}\n`
  return text
}

function description(): object {
  for (const { id, takes, gives } of ROUTES.filter(({ method }) => method === 'POST')) {
    const name = id.replace(/^./, (first) => first.toUpperCase())
    s.NAMES.add(takes, { id: `${name}Request` }).add(gives, { id: `${name}Result` })
  }
  const { schemas } = z.toJSONSchema(s.NAMES, { ...CONVERSION, uri: referenceTo })
  const paths: Record<string, Record<string, object>> = {}
  for (const route of ROUTES) paths[route.path] = { ...paths[route.path], [route.method.toLowerCase()]: callOf(route) }
  const statuses = Object.entries(ERROR_STATUSES).map(([status, meaning]) => `- ${status}: ${meaning}`)
  return {
    openapi: '3.1.0',
    info: { title: 'paxon', version: '1', description: 'Keys, locks and leases of a parliament, at any priest.' },
    servers: [{ url: '/' }],
    // A parliament without a secret asks for no token.
    security: [{ token: [] }, {}],
    paths,
    components: {
      schemas: Object.fromEntries(Object.entries(schemas).map(([name, json]) => [name, embedded(json)])),
      securitySchemes: { token: { type: 'http', scheme: 'bearer', description: 'What `parliament token` prints.' } },
      responses: { Failure: { description: statuses.join('\n'), content: contentOf(JSON_TYPE, s.failure) } },
    },
  }
}

function callOf(route: Route): object {
  const { method, path, id, summary, takes, bodyType, gives, answerType } = route
  const key = { name: 'key', in: 'path', required: true, schema: jsonSchemaOf(s.key) }
  const fields: Record<string, z.ZodType> = method === 'POST' ? {} : takes.shape
  const inQuery = Object.entries(fields).map(([name, field]) => ({
    name,
    in: 'query',
    required: !(field instanceof z.ZodOptional),
    schema: jsonSchemaOf(field),
  }))
  const body = bodyType && { required: true, content: contentOf(bodyType, bodyType === JSON_TYPE ? takes : s.value) }
  const done = { description: 'Done.', content: contentOf(answerType, gives) }
  const numbers = Object.values(GET_HEADERS).map((name) => [name, { schema: jsonSchemaOf(s.count) }])
  const headers = { ...Object.fromEntries(numbers), etag: { schema: { type: 'string' } } }
  const unchanged = { description: 'The key has a version that If-None-Match names.', headers }
  const missing = { description: 'The key does not exist.', headers }
  return {
    operationId: id,
    summary,
    parameters: [
      ...(path === KEY_PATH ? [key, ...inQuery, ...CONDITIONS] : inQuery),
      ...(takesKey(route) ? [IDEMPOTENCY_KEY] : []),
    ],
    ...(body === null ? {} : { requestBody: body }),
    responses: {
      ...(answerType === TEXT_TYPE ? { 200: { ...done, headers }, 304: unchanged, 404: missing } : { 200: done }),
      default: { $ref: '#/components/responses/Failure' },
    },
  }
}

const contentOf = (type: string, schema: z.ZodType) => ({ [type.replace(/;.*/, '')]: { schema: jsonSchemaOf(schema) } })

function jsonSchemaOf(schema: z.ZodType): object {
  const name = s.NAMES.get(schema)?.id
  return name === undefined ? embedded(z.toJSONSchema(schema, CONVERSION)) : { $ref: referenceTo(name) }
}

const referenceTo = (name: string): string => `#/components/schemas/${name}`

/** Strips the fields that only a standalone JSON Schema may have. */
const embedded = ({ $schema: _, $id: __, ...json }: z.core.JSONSchema.BaseSchema): object => json
