import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { answerOf, request, wasNotSent } from './find-cluster.ts'
import { factsOf } from './request-failure.ts'

test.each([
  ['https', true],
  ['http', false],
])(
  'if a server closes after the first bytes of %s, the request was not sent: %s',
  async (scheme, expected) => {
    const server = createServer(socket => socket.once('data', () => socket.end())).listen(0, '127.0.0.1')
    onTestFinished(() => void server.close())
    await once(server, 'listening')
    // The message quotes the path, which must not affect the result.
    const url = `${scheme}://127.0.0.1:${(server.address() as AddressInfo).port}/kv/kv/ECONNREFUSED`
    expect(await request(url, { method: 'PUT', token: undefined }).catch(wasNotSent)).toBe(expected)
  },
)

test.each([
  [{ type: 'urn:synod:problem:outcome-unknown' }, { isOutcomeUnknown: true }],
  [{ detail: 'may have taken effect' }, { isOutcomeUnknown: false }],
  [{ type: 'urn:synod:problem:unauthorized' }, { isUnauthorized: true }],
  [{ reason: 'stateCorrupt' }, { isStateCorrupt: true }],
  [{ detail: 'kv.db: the state file is corrupt' }, { isStateCorrupt: false }],
])('the problem %j means %j', async (problem, facts) => {
  const response = Response.json({ detail: 'reworded', ...problem }, { status: 500 })
  expect(await answerOf(response, 'n1').catch(factsOf)).toMatchObject(facts)
})
