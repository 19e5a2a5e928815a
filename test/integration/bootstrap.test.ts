import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openSqlite } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { expect, onTestFinished, test, vi } from 'vitest'
import { backupFormat } from '../../cluster/src/backup/format.ts'
import { firstIncarnation, newTimeline } from '../../cluster/src/backup/timeline.ts'
import { Bootstrap } from '../../cluster/src/node/bootstrap.ts'
import type { ClusterVersion } from '../../cluster/src/node/cluster-version/cluster-version.ts'
import { openData } from '../../cluster/src/node/open-data.ts'
import { configOf } from '../../library/src/hosts/join/join-options.ts'

test('[BU32] an emptied founder does not restore its timeline again before a joined node has responded', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-bootstrap-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const members = { a: '127.0.0.1:1', b: '127.0.0.1:2', c: '127.0.0.1:3' }
  const secret = 'a secret of the test'
  const config = configOf({ actors: [], data: folder, name: 'a', members, secret, server: createServer() })
  const data = await openData(config, vi.fn(), undefined)
  const begin = {
    type: 'begin',
    format: backupFormat,
    id: 'x',
    cluster: 'app',
    madeMs: 1,
    map: data.map,
  } as const
  const staged = { begin, groups: [], keys: new Map(), highestVersion: 0, enabledTokens: [] }
  const clusterVersion = {
    clusterId: { adoptRestored: vi.fn() },
    restored: vi.fn(),
  } as unknown as ClusterVersion
  const bootstrap = new Bootstrap(
    config,
    { ...data, takeRestore: () => ({ staged }) },
    clusterVersion,
    vi.fn(),
  )
  const storage = openSqlite(folder)
  onTestFinished(() => storage.close())
  const timeline = newTimeline(begin, 2)
  const store = { storage, counted: ['b', 'c'].map(nodeId), remembering: [], seen: [], begin: false }

  bootstrap.met('d', { id: timeline.id, timeline })
  const reason = bootstrap.initialize(store)
  expect(storage.identity()).toBeUndefined()
  expect(reason).toContain('the cluster has data on d')

  const seen = [{ incarnation: firstIncarnation(timeline, nodeId('a')), turn: 9 }]
  const counted = ['b', 'c', 'd'].map(nodeId)
  expect(bootstrap.initialize({ ...store, counted, remembering: [nodeId('d')], seen })).toBeUndefined()
  expect(storage.identity()).toBeUndefined()
})
