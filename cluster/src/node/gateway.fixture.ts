/** A gateway over a node whose answers the test defines. */
import type { ServiceAnswer, SessionAnswer } from '@synod/actors'
import type { Answer, EdgeRequest } from '@synod/runtime/host'
import { type Address, nodeId } from '@synod/runtime/protocol'
import { expect } from 'vitest'
import { ClientMemory } from './backpressure/memory.ts'
import type { TransactingNode } from './gateway/node.ts'
import { RequestRecorder } from './gateway/request-recorder.ts'
import { createGateway } from './routes/app.ts'
import { shopRoutes } from './routes/shop.ts'
import { directShop } from './routes/shop-direct.ts'

export type Reply = SessionAnswer | ServiceAnswer

/** An edge whose finished requests go nowhere, or to `ended`. */
export function testEdge(ended: (request: EdgeRequest) => void = () => undefined): RequestRecorder {
  let last = 0
  return new RequestRecorder({ event: 0, number: () => ++last, clock: () => performance.now() }, ended)
}

/** A node whose actors answer through `ask`. */
export function nodeWhere(
  ask: (to: Address, message: unknown) => Promise<Answer>,
  edge = testEdge(),
): TransactingNode {
  return {
    node: nodeId('n1'),
    memory: new ClientMemory(),
    edge,
    anchors: 'orders',
    ready: () => true,
    ask,
    request: (to, message, _timeoutMs, done) => void ask(to, message).then(done),
  }
}

/**
 * A gateway over a node whose answers the test defines, the requests that reached the node, and those that ended at the
 * edge.
 */
export function gateway(
  reply?: (request: never) => Reply,
  answer?: Answer,
  notReady: () => string | undefined = () => undefined,
  onDefect = (error: Error): void => {
    throw error
  },
) {
  const asked: { to: Address; request: Record<string, unknown> }[] = []
  const ended: EdgeRequest[] = []
  const node = nodeWhere(
    (to, request) => {
      asked.push({ to, request: request as Record<string, unknown> })
      return Promise.resolve(answer ?? { outcome: 'answered', result: reply?.(request as never) })
    },
    testEdge(request => ended.push(request)),
  )
  const app = createGateway({
    node,
    shop: true,
    deadlineMs: 10_000,
    metrics: () => [{ name: 'synod_turns_total', help: 'Turns.', type: 'counter', samples: [{ value: 3 }] }],
    notReady,
    onDefect,
  })
  const direct = directShop({ node, onDefect }, shopRoutes(node, 10_000))
  return { app, direct, asked, ended, node }
}

export async function problemOf(response: Response): Promise<Record<string, unknown>> {
  expect(response.headers.get('content-type')).toBe('application/problem+json')
  return (await response.json()) as Record<string, unknown>
}
