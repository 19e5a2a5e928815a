import { expect, test } from 'vitest'
import { at, n2, probe, testNode } from './kernel.fixture.ts'

test('[MS51] a large message with the same key is sent once per link timeout', () => {
  const node = testNode({ linkTimeoutMs: () => 1_000 })
  const large = 'x'.repeat(5_000)
  node.spawn(
    probe('sender', (event, out) => {
      if (event.kind === 'message')
        out.send(at('far', n2), event.message === 'small' ? '' : large, event.message)
    }),
  )
  const sentAfter = (ms: number, key: string): number => {
    node.kernel.tell(at('sender'), key)
    node.advance(ms)
    return node.sent().length
  }
  expect([sentAfter(0, 'a'), sentAfter(900, 'a'), sentAfter(0, 'b'), sentAfter(200, 'a')]).toEqual([
    1, 1, 2, 3,
  ])
  expect([sentAfter(0, 'small'), sentAfter(0, 'small')]).toEqual([4, 5])
})
