import { initialMap, type ShardMap } from '@synod/actors'
import { newestClusterVersion, nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { type Begin, guardGroups, readerProblem, readFrames } from './format.ts'
import { BackupSource } from './source.ts'

test('[BU1] a keyspace that begins during the cut is in the backup', async () => {
  const keyspaces = { kv: { shards: 1, replicas: 1 } }
  const map = initialMap({ nodes: [nodeId('n1')], keyspaces })
  const later: ShardMap = {
    ...map,
    keyspaces: { ...map.keyspaces, carts: { partition: 'hash', shards: [] } },
  }
  const maps = [map, later].map(one => ({ ...one, groups: {} }))
  const source = new BackupSource({
    node: { ask: () => Promise.reject(new Error('there is no group to ask')) },
    clusterId: () => 'a',
    timeline: () => undefined,
    clusterVersion: () => 8,
    cluster: 'test',
    keyspaces: {},
    map: async () => maps.shift() as ShardMap,
  })
  const frames = readFrames('the backup', await source.begin())
  const { value } = await frames.next()
  expect(Object.keys((value as Begin).map.keyspaces)).toEqual(['kv', 'carts'])
})

test.for([8, newestClusterVersion])(
  '[BU27] a backup has the guard of the version after its cut: %i',
  async actual => {
    const map = initialMap({ nodes: [nodeId('n1')], keyspaces: {} })
    let stored = 8
    const source = new BackupSource({
      node: { ask: () => Promise.reject(new Error('there is no group to ask')) },
      clusterId: () => null,
      timeline: () => undefined,
      clusterVersion: () => stored,
      cluster: 'test',
      keyspaces: {},
      async map() {
        stored = actual
        return map
      },
    })
    const frames = readFrames('the backup', await source.begin())
    expect((await frames.next()).value).toMatchObject({ level: actual })
    expect((await frames.next()).value).toMatchObject({ group: guardGroups[actual] })
  },
)

test('[BU96] only a caller that announces a version below 8, or an invalid one, is rejected', () => {
  expect(readerProblem('7')).toContain("use the CLI of the cluster's release")
  expect(readerProblem('seven')).toContain('must be a positive integer')
  for (const announced of [undefined, '8', '9', '10']) expect(readerProblem(announced)).toBeUndefined()
})
