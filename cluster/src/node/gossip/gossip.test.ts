import type { Answer, RunningNode } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { type GossipSubscriber, startGossip } from './gossip.ts'

test('each round ticks the subscribers in order, and then polls the current peers', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const calls: string[] = []
  const subscriber = (name: string): GossipSubscriber => ({
    tick: () => calls.push(`${name} tick`),
    onReport: peer => calls.push(`${name} report ${peer}`),
    onUnreachable: peer => calls.push(`${name} unreachable ${peer}`),
    afterPoll: () => calls.push(`${name} end`),
  })
  const request = (to: string, message: unknown, _timeoutMs: number, done: (response: Answer) => void) => {
    expect(message).toEqual({ type: 'fullness' })
    done(to === 'n2/fullness/main' ? { outcome: 'answered', result: {} } : { outcome: 'timeout' })
  }
  const running = { node: 'n1', request } as unknown as RunningNode
  let members = ['n1', 'n2']

  const stop = startGossip(running, () => members.map(nodeId), [subscriber('a'), subscriber('b')])
  expect(calls.splice(0)).toEqual(['a tick', 'b tick', 'a report n2', 'b report n2', 'a end', 'b end'])
  members = ['n1', 'n3']
  vi.advanceTimersByTime(1_000)
  stop()
  vi.advanceTimersByTime(5_000)
  expect(calls).toEqual(['a tick', 'b tick', 'a unreachable n3', 'b unreachable n3', 'a end', 'b end'])
})
