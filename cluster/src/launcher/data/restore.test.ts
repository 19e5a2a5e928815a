import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { backupFormat, encodeFrame } from '../../backup/format.ts'
import { loadClusterConfig } from '../../config/config.ts'
import { mapOf } from '../../config/shard-map.ts'
import { nodeFolder, settleLayout } from './data-folder.ts'
import { Replacement } from './replacement.ts'
import { prepareData } from './restore.ts'

test.each(['missing', 'recovering'])('[BU36] --fresh rejects a backup with a %s group', async kind => {
  const data = mkdtempSync(join(tmpdir(), 'synod-restore-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const config = loadClusterConfig(undefined, { data, nodes: 1 }, data)
  const { cluster, keyspaces } = settleLayout(data, config)
  const store = join(nodeFolder(data, 'n1'), 'node.db')
  writeFileSync(store, 'the last replica')
  const map = mapOf({ members: [{ id: 'n1' }], keyspaces })
  const salvage = { node: 'n2', missing: [], recovering: [], incompleteKeyspaces: ['kv'], [kind]: ['kv.0'] }
  const path = join(data, 'last.synod')
  const begin = encodeFrame({
    type: 'begin',
    format: backupFormat,
    id: 'a',
    cluster,
    madeMs: 1,
    map,
    salvage,
  })
  writeFileSync(path, Buffer.concat([begin, encodeFrame({ type: 'end', groups: [] })]))

  const restoring = prepareData(config, { fresh: true, restore: { path } }, new Replacement(data))
  await expect(restoring).rejects.toThrow('the backup lacks data of kv.0')
  expect(readFileSync(store, 'utf8')).toBe('the last replica')
})

/** Restores a backup of a cluster with the keyspaces `before`, under a configuration with the keyspaces `after`. */
async function restoreWith(before: string, after: string) {
  const folder = mkdtempSync(join(tmpdir(), 'synod-restore-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const configOf = (keyspaces: string) => {
    const file = join(folder, 'cluster.yaml')
    writeFileSync(file, `keyspaces: { ${keyspaces} }`)
    return loadClusterConfig(file, { data: folder, nodes: 1 }, folder)
  }
  const { keyspaces } = configOf(before)
  const map = mapOf({ members: [{ id: 'n1' }], keyspaces })
  const path = join(folder, 'last.synod')
  const begin = encodeFrame({
    type: 'begin',
    format: backupFormat,
    id: 'a',
    cluster: 'c',
    madeMs: 1,
    map,
    keyspaces,
  })
  writeFileSync(path, Buffer.concat([begin, encodeFrame({ type: 'end', groups: [] })]))
  const config = configOf(after)
  await prepareData(config, { fresh: false, restore: { path } }, new Replacement(folder))
  // The next start, with the same configuration.
  return settleLayout(folder, config).keyspaces
}

test.each([
  ['', 'orders: { replication: vr }', 'vr'],
  ['orders: { replication: vr }', 'orders: { replication: paxos }', 'paxos'],
  ['orders: { replication: vr }', '', 'vr'],
])('[BU5] a backup of { %s } restored with { %s } uses %s', async (before, after, replication) => {
  expect(await restoreWith(before, after)).toMatchObject({
    orders: { replication },
    payment: { replication, groups: 'orders' },
    kv: { replication: 'paxos' },
  })
})

test('[BU5] a restore rejects two protocols for the same groups', async () => {
  await expect(restoreWith('', 'payment: { replication: vr }')).rejects.toThrow(
    'payment shares the groups of orders',
  )
})

test.each([
  ['', 'kv: { shards: 8, groups: 2 }', { shards: 8, groups: 2 }],
  ['kv: { shards: 8, groups: 4 }', '', { shards: 8, groups: 4 }],
  ['kv: { shards: 8, groups: 4 }', 'kv: { shards: 3 }', { shards: 3, groups: 3 }],
  ['kv: { shards: 1 }', 'kv: { groups: 2 }', { shards: 2, groups: 2 }],
  ['stock: { replication: vr }', 'kv: { groups: stock }', { groups: 'stock', replication: 'vr' }],
])('[BU5] a backup of { %s } restored with { %s } has %o', async (before, after, kv) => {
  expect(await restoreWith(before, after)).toMatchObject({ kv })
})

test('[BU5] a restore rejects sharing the groups of a keyspace that has none', async () => {
  await expect(restoreWith('', 'orders: { groups: kv }')).rejects.toThrow(
    'configure a number of groups for payment',
  )
})
