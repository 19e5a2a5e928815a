import { initialMap, type ShardMap } from '@synod/actors'
import { nodeId } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import type { StoredFacts } from '../../config/stored-layout.ts'
import { ReplacedDisk } from './replaced-disk.ts'

const node = nodeId('n3')
const founders = ['n1', 'n2', 'n3'].map(nodeId)
const successors = ['n1', 'n2', 'n4'].map(nodeId)
const keyspaces = { kv: { shards: 1, replicas: 3 } }
const first = initialMap({ nodes: founders, keyspaces })
const draining: ShardMap = { ...first, epoch: 10, nodes: { [node]: { leaves: true } } }
const { groups } = initialMap({ nodes: successors, keyspaces })
const removed: ShardMap = { ...draining, epoch: 11, groups, witnesses: [successors] }
const left: ShardMap = { ...removed, nodes: { [node]: { leaves: true, isReplaced: true } } }
const back: ShardMap = { ...left, epoch: 12, nodes: { [node]: { leaves: false } } }

function start(disk: StoredFacts = {}, isNew = false): ReplacedDisk {
  const { isReplaced = false, present: map = first } = disk
  return new ReplacedDisk({
    node,
    founders,
    isNew,
    isReplaced,
    map,
    save: facts => Object.assign(disk, facts),
  })
}

const listsOf = ({ epoch, witnesses = [founders] }: ShardMap) => ({ epoch, lists: witnesses })

test('[ME23, ME24] in any order of handshakes, maps and restarts, a replaced disk starts only once it is readmitted', () => {
  const steps = fc.array(fc.constantFrom('handshake', 'map', 'restart', 'readmit'), { maxLength: 12 })
  const property = fc.property(steps, actions => {
    const disk: StoredFacts = {}
    let [guard, current, known, heard] = [start(disk), left, first, first]
    let wasRejected = false
    for (const action of actions) {
      if (action === 'readmit') current = back
      else if (action === 'handshake') heard = current
      else if (action === 'restart') {
        guard = start(disk)
        if (!wasRejected) known = first
        heard = known
      } else if (known !== current) {
        guard.onMap(current, false)
        wasRejected ||= current === left
        known = heard = current
      }
      expect(guard.reason !== undefined).toBe(known === left)
      // Without a witness, the node waits for a majority anyway.
      if (heard !== first) expect(guard.whyNotStart(listsOf(heard)) === undefined).toBe(known === back)
    }
  })
  fc.assert(property, { seed: 1, numRuns: 200 })
})

test('[ME23] a node that saw its own drain, and an empty one, are only idle', () => {
  const [drained, empty] = [start(), start({}, true)]
  drained.onMap(draining, true)
  for (const guard of [drained, empty]) {
    guard.onMap(left, false)
    expect(guard.whyNotStart(listsOf(left))).toBeUndefined()
  }
})

test('[ME23] a process that was paused during its replacement is rejected', () => {
  const guard = start({}, true)
  guard.onMap(left, true)
  expect(guard.reason).toContain('n3 was replaced')
})

test('[ME23] a node that was only drained while it was down starts once it has stored the current map', () => {
  const disk: StoredFacts = {}
  const guard = start(disk)
  expect(guard.whyNotStart(listsOf(removed))).toBeDefined()
  guard.onMap(removed, false)
  expect(disk.present).toBe(removed)
  for (const current of [guard, start(disk)]) expect(current.whyNotStart(listsOf(removed))).toBeUndefined()
})
