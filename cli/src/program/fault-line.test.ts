/** Pages show the command that does the same. Here the command line reads it back. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import { type FaultOrderInput, faultLine } from '../overview/index.ts'
import { cluster, fakeNode } from './program.fixture.ts'

let launcher: Awaited<ReturnType<typeof fakeNode>>
beforeEach(async () => {
  const nodes = ['n1', 'n2', 'n3'].map(id => ({ id, url: 'http://127.0.0.1:1' }))
  launcher = await fakeNode({ 'GET /api/cluster': { nodes }, 'POST /api/faults': [] })
})
afterEach(() => launcher.close())

test.each<[FaultOrderInput, string]>([
  [{ kind: 'kill', node: 'n1' }, 'kill n1'],
  [{ kind: 'heal' }, 'heal'],
  [{ kind: 'end', fault: 'delay-3' }, 'end delay-3'],
  [{ kind: 'partition', sides: [['n1', 'n2'], ['n3']] }, "partition 'n1,n2|n3'"],
  [
    { kind: 'partition', sides: [['n1'], ['n2']], oneWay: true, durationMs: 5_000 },
    "partition 'n1|n2' --one-way --seconds 5",
  ],
  [{ kind: 'slow-disk', node: 'n3', delayMs: 40, jitterMs: 10 }, 'slow-disk n3 40 --jitter 10'],
  [
    {
      kind: 'crash',
      node: 'n1',
      messageType: 'vote',
      count: 3,
      when: 'committed',
      group: 'orders.0',
      restart: true,
    },
    'crash n1 --at vote --count 3 --when committed --group orders.0 --restart',
  ],
  [{ kind: 'drop', probability: 0.2, from: 'n1', seed: 7 }, 'drop --from n1 --probability 0.2 --seed 7'],
  [
    { kind: 'delay', delayMs: 50, jitterMs: 20, messageType: 'accept', to: 'n3', durationMs: 30_000 },
    'delay 50 --jitter 20 --type accept --to n3 --seconds 30',
  ],
])('%j is cluster fault %s', async (order, words) => {
  expect(faultLine(order)).toBe(`cluster fault ${words}`)
  const argv = words.replaceAll("'", '').split(' ')
  expect(await cluster('fault', ...argv, '--url', launcher.url)).toMatchObject({ code: 0, err: '' })
  expect(launcher.bodies.map(body => JSON.parse(body))).toEqual([order])
})
