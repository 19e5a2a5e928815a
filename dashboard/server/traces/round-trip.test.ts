/** Any message that OTLP allows, through HTTP into the store and out of API v3. */
import fc from 'fast-check'
import { afterEach, expect, it } from 'vitest'
import type { AnyValue, KeyValue, OtlpSpan, ResourceSpans } from './otlp/otlp.ts'
import { traceRoutes } from './routes.ts'
import { cleanUp, newStore, spanId, traceId } from './traces.fixture.ts'

afterEach(cleanUp)

type Value<Arbitrary> = Arbitrary extends fc.Arbitrary<infer Drawn> ? Drawn : never

const text = fc.string({ unit: 'binary', maxLength: 20 })
const name = fc.string({ unit: 'binary', minLength: 1, maxLength: 20 })
const int64 = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n).map(String)
const time = fc.bigInt(0n, BigInt(Number.MAX_SAFE_INTEGER) * 1_000n)
const count = fc.integer({ min: 1, max: 2 ** 32 - 1 })
const id = (digits: number) =>
  fc.stringMatching(new RegExp(`^[0-9a-f]{${digits}}$`)).filter(each => !/^0*$/.test(each))

/** JSON has no -0, so OTLP's numbers lose its sign. */
const number = fc.double().map(each => (Number.isFinite(each) ? each + 0 : String(each)))

const { value } = fc.letrec<{ value: AnyValue; pair: KeyValue }>(tie => ({
  value: fc.oneof(
    { depthSize: 'small' },
    fc.record({ stringValue: text }),
    fc.record({ boolValue: fc.boolean() }),
    fc.record({ intValue: int64 }),
    fc.record({ doubleValue: number }),
    fc.record({
      bytesValue: fc.uint8Array({ maxLength: 9 }).map(each => Buffer.from(each).toString('base64')),
    }),
    fc.constant({}),
    fc.record({ arrayValue: fc.record({ values: fc.array(tie('value'), { maxLength: 3 }) }) }),
    fc.record({ kvlistValue: fc.record({ values: fc.array(tie('pair'), { maxLength: 3 }) }) }),
  ),
  pair: fc.record({ key: name, value: tie('value') }),
}))

const attributed = {
  attributes: fc.array(fc.record({ key: name, value }), { minLength: 1, maxLength: 4 }),
  droppedAttributesCount: count,
}

const event = fc.record(
  { timeUnixNano: time.map(each => String(each || 1)), name: text, ...attributed },
  { requiredKeys: ['timeUnixNano', 'name'] },
)
const link = fc.record(
  { traceId: id(32), spanId: id(16), traceState: name, flags: count, ...attributed },
  { requiredKeys: ['traceId', 'spanId'] },
)
const status = fc.record({ code: fc.constantFrom(1, 2), message: name })

const spanFields = fc.record(
  {
    parentSpanId: id(16),
    traceState: name,
    flags: count,
    name: text,
    kind: fc.integer({ min: 0, max: 5 }),
    times: fc.tuple(time, time).map(([a, b]) => (a < b ? [a, b] : [b, a])),
    events: fc.array(event, { minLength: 1, maxLength: 2 }),
    droppedEventsCount: count,
    links: fc.array(link, { minLength: 1, maxLength: 2 }),
    droppedLinksCount: count,
    status,
    ...attributed,
  },
  { requiredKeys: ['name', 'kind', 'times'] },
)

/** The spans of each scope of each resource. */
const message = fc.array(
  fc.array(fc.array(spanFields, { minLength: 1, maxLength: 3 }), { minLength: 1, maxLength: 2 }),
  { minLength: 1, maxLength: 3 },
)

/** Resources and scopes are told apart by their place, and spans by their number. */
function build(trace: number, resources: Value<typeof message>): ResourceSpans[] {
  let spans = 0
  const spanOf = ({ times, ...fields }: Value<typeof spanFields>): OtlpSpan => {
    const [start, end] = times.map(String) as [string, string]
    const ids = { traceId: traceId(trace), spanId: spanId(++spans) }
    return { ...ids, startTimeUnixNano: start, endTimeUnixNano: end, ...fields }
  }
  return resources.map((scopes, place) => ({
    resource: { attributes: [{ key: 'place', value: { intValue: String(place) } }] },
    schemaUrl: 'https://opentelemetry.io/schemas/1.4.0',
    scopeSpans: scopes.map((fields, index) => ({
      scope: { name: `scope ${index}`, version: '1' },
      spans: fields.map(spanOf),
    })),
  }))
}

it('comes back equal', async () => {
  const app = traceRoutes(newStore())
  let trace = 0
  await fc.assert(
    fc.asyncProperty(message, async resources => {
      const resourceSpans = build(++trace, resources)
      const sent = await app.request('/v1/traces', {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ resourceSpans }),
      })
      expect([sent.status, await sent.json()]).toEqual([200, {}])
      const found = await app.request(`/api/v3/traces/${traceId(trace)}`)
      expect(await found.json()).toEqual({ result: { resourceSpans } })
      // The older form must exist, too, whatever the values are.
      expect((await app.request(`/api/traces/${traceId(trace)}`)).status).toBe(200)
    }),
  )
})
