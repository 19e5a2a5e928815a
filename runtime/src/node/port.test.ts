import { afterEach, expect, test } from 'vitest'
import { openSqlite } from '../storage/sqlite/sqlite.ts'
import { echo, TestCluster } from './node.fixture.ts'

const cluster = new TestCluster(1)
afterEach(() => cluster.close())

test('[ND13] the port is closed while the node opens its store, and while its actors read their rows', async () => {
  await cluster.listen()
  const [own] = cluster.nodes
  if (own === undefined) throw new Error('one node')
  const steps: string[] = []
  const step =
    <Arguments extends unknown[], Result>(name: string, act: (...given: Arguments) => Result) =>
    (...given: Arguments) => {
      steps.push(name)
      return act(...given)
    }
  const node = await cluster.start(own, {
    port: { open: step('opens', async () => {}), close: step('closes', () => {}) },
    openStorage: step('store', openSqlite),
    actors: [{ type: { ...echo, start: step('actor', echo.start) }, name: 'a' }],
  })
  await node.whenReady
  expect(steps).toEqual(['closes', 'store', 'opens', 'closes', 'actor', 'opens'])
})
