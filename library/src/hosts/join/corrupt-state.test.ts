/** The library reads its replica's state file outside the replica, so any of its parts can be the first to find corruption. */
import { actorId, StateCorrupt } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { type Cluster, next, play } from '../../app.fixture.ts'
import { actor } from '../../data/model/actors/definition.ts'
import { type Saga, saga } from '../../runs/journal/definition.ts'
import { append, Ledger } from '../../runs/worker/sagas.fixture.ts'

const Item = actor({
  type: 'items',
  state: () => ({ count: 0 }),
  index: { count: item => item.count },
  timers: { add: item => void item.count++ },
  on: {
    add: item => ++item.count,
    addLater: (_item, _, { timer }) => timer('add', 700),
  },
})

const Order = saga({ type: 'orders', steps: { hold: append('hold') } as never }) as Saga

async function workload({ apps: [app], environment }: Cluster) {
  await app.get(Item, 'a').add()
  await app.get(Item, 'b').addLater()
  await app.once('key', tx => tx.get(Item, 'c').add())
  await app.run(Order, 'a')
  await environment.sleep(1_500)
  await app.get(Item, 'a').add()
  await app.once('key', tx => tx.get(Item, 'c').add())
  await next(app.watch(Item, ''), ({ actors }) =>
    actors.some(({ key, state }) => key === 'b' && state.count === 1),
  )
  expect((await app.find(Item, 'count', 1)).map(({ key }) => key)).toEqual(['b', 'c'])
  expect((await app.list(Item, '')).map(({ state }) => state.count)).toEqual([2, 1, 1])
  expect(await app.get(Ledger, 'a').read()).toEqual(['hold'])
}

/** The innermost calls of the library that lead to a read. Empty for a read of the replica itself. */
function callSite() {
  const limit = Error.stackTraceLimit
  Error.stackTraceLimit = 60
  const { stack = '' } = new Error()
  Error.stackTraceLimit = limit
  if (stack.includes('kernel/turn.ts')) return ''
  return (stack.match(/(?<=library\/src\/)[\w/-]+\.ts:\d+/g) ?? []).slice(0, 4).join(' < ')
}

function run(isCorrupt: () => boolean) {
  const program = async (cluster: Cluster) => {
    const { sim, environment } = cluster
    sim.setStateBudget('n1', { cacheBytes: 0, dirtyBytes: 500 })
    await environment.sleep(500)
    const { disk } = sim.storage('n1').files(actorId('learner', 'app.0'))
    disk.readError = () => (isCorrupt() ? new StateCorrupt('checksum mismatch') : undefined)
    await workload(cluster)
  }
  return play([Item, Ledger], program, undefined, () => [Order])
}

test('no call fails and no timer is lost, whichever part of the library finds the state file corrupt', async () => {
  const sites: string[] = []
  await run(() => {
    sites.push(callSite())
    return false
  })
  const distinct = new Set(sites.filter(site => site !== ''))
  expect(distinct.size).toBeGreaterThan(5)
  const failures: string[] = []
  for (const site of distinct) {
    let readsLeft = sites.indexOf(site)
    await run(() => readsLeft-- === 0).catch(error => failures.push(`${site}: ${error.message}`))
  }
  expect(failures).toEqual([])
})
