/** Simulates a chat in which one process receives messages, and a page subscribes through another. */
import { expect, test } from 'vitest'
import { play } from '../../src/app.fixture.ts'
import { Room, Visitor } from './actors.ts'
import { routes } from './routes.ts'

test('a page sees messages and visitors, who leave half a minute after their last sign', () =>
  play([Room, Visitor], async ({ apps: [app, other], environment }) => {
    const send = (method: string, path: string, body = {}) =>
      routes(app).request(path, { method, ...(method === 'POST' && { body: JSON.stringify(body) }) })
    const { body } = await routes(other).request('/lobby/live')
    const events = (body as ReadableStream<Uint8Array>).pipeThrough(new TextDecoderStream()).getReader()
    const next = async () => {
      const [, event, data] = /^event: (.*)\ndata: (.*)\n\n$/.exec((await events.read()).value ?? '') ?? []
      return { event, ...JSON.parse(data ?? '{}') }
    }
    expect(await next()).toMatchObject({ event: 'room', actors: [{ key: 'lobby', state: { messages: [] } }] })
    expect(await next()).toMatchObject({ event: 'visitors', actors: [], isSnapshot: true })
    await send('PUT', '/lobby/visitors/ann')
    const visitor = (isHere: boolean) => ({
      event: 'visitors',
      actors: [{ key: 'lobby/ann', state: { isHere } }],
    })
    expect(await next()).toMatchObject(visitor(true))
    await environment.sleep(20_000)
    await send('POST', '/lobby/messages', { by: 'ann', text: 'hello' })
    expect(await next()).toMatchObject({ actors: [{ state: { messages: [{ by: 'ann', text: 'hello' }] } }] })
    expect((await send('POST', '/lobby/messages', { by: 'ann', text: '' })).status).toBe(400)
    expect(await next()).toMatchObject(visitor(false))
    await events.cancel()
  }))
