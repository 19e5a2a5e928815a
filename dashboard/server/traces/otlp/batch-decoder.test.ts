/** Large messages, which are read in parts. */
import { afterEach, describe, expect, it } from 'vitest'
import { clean } from '../clean.ts'
import { limits } from '../limits.ts'
import { merge } from '../merge.ts'
import { traceRoutes } from '../routes.ts'
import { attributes, cleanUp, from, newStore, span, traceId } from '../traces.fixture.ts'
import { batchesOf, type Format } from './batch-decoder.ts'
import { jsonFormat } from './json-format.ts'
import type { ResourceSpans } from './otlp.ts'
import { protobufFormat, requestType } from './protobuf.ts'

afterEach(cleanUp)

const readAll = (text: string) => batchesOf(Buffer.from(text), jsonFormat).flatMap(read => read())
const json = (resourceSpans: unknown) => Buffer.from(JSON.stringify({ resourceSpans }, undefined, 1))
function protobuf(resourceSpans: readonly ResourceSpans[]) {
  const message = JSON.parse(JSON.stringify({ resourceSpans }), (key, value) =>
    key.endsWith('Id') ? Buffer.from(value, 'hex') : value,
  )
  return Buffer.from(requestType.encode(requestType.fromObject(message)).finish())
}

describe.each<[string, Format, typeof protobuf]>([
  ['JSON', jsonFormat, json],
  ['protobuf', protobufFormat, protobuf],
])('%s', (_, format, encode) => {
  it('is read some spans at a time, and nothing is lost', () => {
    const many = (first: number, count: number) =>
      Array.from({ length: count }, (_, at) => span(1, first + at, { name: `a "]},{[" \\ ${at}` }))
    const odd = { ...from('b', span(1, 9_000)), scopeSpans: [] }
    const sent = [
      from('a', ...many(1, 700)),
      odd,
      from('b', ...many(1_001, 1_900)),
      from('c', span(1, 9_001)),
    ]
    const portions = batchesOf(encode(sent), format).map(read => read())
    expect(portions).toHaveLength(3)
    const [[, read] = []] = [...clean(portions.flat()).traces]
    expect(merge(read ?? [])).toEqual(sent.filter(part => part !== odd))
  })
})

it.each([
  ['{"resourceSpans" : [ ] }', 0],
  ['{"x":"resourceSpans","y":[1,2],"resourceSpans":null}', 0],
  ['{"resourceSpans":[{"resource":{"spans":[{}]},"scopeSpans":[{"spans":[{},{"a":[1,{}]} , {}]}]}]}', 3],
])('JSON may be written in any way: %s', (text, spans) => {
  const found = (readAll(text) as ResourceSpans[]).flatMap(({ scopeSpans }) =>
    scopeSpans.flatMap(scope => scope.spans),
  )
  expect(found).toHaveLength(spans)
})

it.each([
  '{"resourceSpans":[{},]}',
  '{"resourceSpans":[{}{}]}',
  '{"resourceSpans":[{}}',
  '{"resourceSpans":[{"scopeSpans":[{"spans":[{}]}',
  '{"resourceSpans":[{"scopeSpans":[{"spans":[{}}]}]}]}',
  '{"resourceSpans":[7]}',
])('broken JSON is refused: %s', text => {
  expect(() => readAll(text)).toThrow('the body is not ')
})

it('nothing is stored of a message whose end is broken', async () => {
  const store = newStore()
  const spans = Array.from({ length: 1_500 }, (_, at) => span(1 + at, 1))
  const body = json([from('a', ...spans)])
    .toString()
    .replace(/\}\s*\]\s*\}\s*\]\s*\}\s*\]\s*\}$/, '')
  const headers = { 'content-type': 'application/json' }
  const answer = await traceRoutes(store).request('/v1/traces', { method: 'POST', body, headers })
  expect(answer.status).toBe(400)
  expect(store.figures().traces).toBe(0)
})

it('a collector may send 60 MiB at once, and somebody else is served meanwhile', async () => {
  const store = newStore()
  const app = traceRoutes(store)
  const text = 'x'.repeat(7_000)
  const spans = Array.from({ length: 8_192 }, (_, at) =>
    span(1 + at, 1, { attributes: attributes({ text }) }),
  )
  const body = json([from('a', ...spans)])
  expect(body.length).toBeGreaterThan(55 << 20)
  const headers = { 'content-type': 'application/json' }
  let isDone = false
  const answer = Promise.resolve(app.request('/v1/traces', { method: 'POST', body, headers })).finally(() => {
    isDone = true
  })
  await expect.poll(() => store.trace(traceId(1)), { interval: 1 }).toBeDefined()
  expect(isDone).toBe(false)
  expect(await (await answer).text()).toBe('{}')
  expect(store.figures().traces).toBe(8_192)
})

it('a span that is too large is left out alone', async () => {
  const store = newStore()
  const large = span(1, 1, { attributes: attributes({ text: 'x'.repeat(limits.decodedBytes) }) })
  const body = json([from('a', large, span(1, 2))])
  const headers = { 'content-type': 'application/json' }
  const answer = await traceRoutes(store).request('/v1/traces', { method: 'POST', body, headers })
  expect(await answer.json()).toEqual({
    partialSuccess: { rejectedSpans: '1', errorMessage: '1: the span is too large' },
  })
  expect(store.trace(traceId(1))?.resourceSpans).toMatchObject([{ scopeSpans: [{ spans: [{}] }] }])
})

it('its user may choose a smaller limit', async () => {
  const app = traceRoutes(newStore(), 1 << 20)
  const headers = { 'content-type': 'application/json' }
  const answer = await app.request('/v1/traces', { method: 'POST', body: ' '.repeat(2 << 20), headers })
  expect([answer.status, await answer.text()]).toEqual([413, expect.stringContaining('exceeds 1 MiB')])
  expect(limits.requestBytes).toBe(64 << 20)
})
