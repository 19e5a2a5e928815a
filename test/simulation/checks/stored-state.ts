/** Compares the redundant forms of a replica's state at intervals, because few histories would read a wrong one. */
import { deepStrictEqual } from 'node:assert'
import { type Address, assert } from '@synod/runtime/protocol'
import type { ReplicaState } from '../../../actors/src/replica/state.ts'
import type { StoreData } from '../../../actors/src/replicated/store/data.ts'
import { IndexReader } from '../../../actors/src/replicated/store/index-reader.ts'
import type { Index } from '../../../actors/src/replicated/store/indexes.ts'
import { liveEntries, StoreReader } from '../../../actors/src/replicated/store/store.ts'
import type { Run } from '../suite.ts'

const intervalMs = 700
const checks = 12

export function checkStoredState(run: Run): void {
  const { sim } = run
  const random = run.random.fork('stored state')
  const check = (): void => {
    const node = random.pick(sim.nodes)
    for (const [actor, files] of sim.storage(node).allFiles) {
      const state = sim.state(`${node}/${actor}` as Address) as ReplicaState | undefined
      if (state?.file === undefined || files.data.get(state.file.name)?.corruption !== undefined) continue
      const { store } = state.host
      const count = [...liveEntries(store)].length
      assert(count === store.size, `${node}/${actor} has ${count} rows, but counts ${store.size}`)
      for (const index of store.indexes?.all ?? [])
        if (compareIndex(store, index)) run.reached('index compared')
    }
  }
  for (let at = 1; at <= checks; at++) sim.after(at * intervalMs, check)
}

/** Returns false if the index is not ready. */
function compareIndex(store: StoreData, index: Index): boolean {
  const reader = new IndexReader(store, index)
  if (!reader.isReady) return false
  const { definition } = index
  const positions: string[] = []
  const counters = new Map<string, number>()
  for (const [name, row] of new StoreReader(store).table(definition.table).scan()) {
    if (definition.covers?.(name) === false) continue
    const position = definition.position?.(name, row)
    if (position !== undefined) positions.push(position)
    for (const [counter, amount] of definition.tally?.(name, row) ?? []) {
      counters.set(counter, (counters.get(counter) ?? 0) + amount)
    }
  }
  deepStrictEqual(
    [[...reader.scan()], new Map(reader.counters())],
    [positions.sort(), new Map([...counters].filter(([, count]) => count !== 0))],
    `index ${definition.name} differs from its table`,
  )
  return true
}
