import { afterEach, expect, test } from 'vitest'
import type { Placement } from '../actor.ts'
import { type ActorId, address, nodeId } from '../address.ts'
import { echo, TestCluster } from './node.fixture.ts'
import type { RunningNode } from './options.ts'

const n1 = nodeId('n1')
const cluster = new TestCluster(1)
afterEach(() => cluster.close())

const activate = (id: ActorId): Placement | undefined =>
  id.startsWith('echo/') ? { type: echo, name: id.slice('echo/'.length) } : undefined

const ids = ({ kernel }: RunningNode) => kernel?.actors().map(actor => actor.id)

test('[KN40] an actor that started while the node ran is back after a restart, if it has rows', async () => {
  await cluster.listen()
  const [own] = cluster.nodes
  if (own === undefined) throw new Error('one node')
  const first = await cluster.start(own, { activate })
  const ask = (node: RunningNode, name: string, message: unknown) =>
    node.ask(address(n1, 'echo', name), message, 60_000)
  await ask(first, 'kept', { type: 'note', text: 'a row' })
  await ask(first, 'idle', { type: 'echo', text: 'no row' })
  expect(ids(first)).toEqual(['echo/a', 'echo/kept', 'echo/idle'])
  await first.stop()

  const second = await cluster.start(own, { activate })
  expect(ids(second)).toEqual(['echo/a', 'echo/kept'])
  expect(await ask(second, 'kept', { type: 'noted' })).toEqual({ outcome: 'answered', result: ['a row'] })
  await second.stop()

  const third = await cluster.start(own, { activate: () => undefined })
  expect(ids(third)).toEqual(['echo/a'])
})
