import { EventEmitter } from 'node:events'
import { address, nodeId } from '@synod/runtime/protocol'
import { expect, test, vi } from 'vitest'
import { EventRing } from '../logging/event-ring.ts'
import { NodeMetrics } from '../metrics/node-metrics.ts'
import { watch } from './observer.ts'

test('the consequence of an actor that failed too often is in the event feed and in the log', () => {
  const events = new EventRing()
  const lines: string[] = []
  const observer = watch({
    node: nodeId('n1'),
    events,
    metrics: new NodeMetrics(new EventEmitter()),
    log: (_level, message) => lines.push(message),
  })
  const actor = address(nodeId('n1'), 'learner', 'kv.0')
  observer.escalated?.(actor, new Error('out of order'), 'groupStopped')
  expect(events.last(1)).toMatchObject([
    { actor, name: 'groupStopped', attributes: { error: 'out of order' } },
  ])
  expect(lines[0]).toContain('the other members continue without it')
})

test('[RP36] the log names a state file that was deleted for a snapshot', () => {
  const log = vi.fn()
  const node = nodeId('n1')
  const observer = watch({ node, events: new EventRing(), metrics: new NodeMetrics(new EventEmitter()), log })
  const deletion = { deleted: 'state/kv.0.1.db' }
  for (const attributes of [{}, deletion])
    observer.note?.(address(node, 'learner', 'kv.0'), 'needs a snapshot', attributes, {
      wallMs: 0,
      monotonicMs: 0,
    })
  expect(log.mock.calls).toEqual([['warn', expect.stringContaining('deleted'), deletion]])
})
