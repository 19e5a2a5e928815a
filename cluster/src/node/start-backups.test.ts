import { initialMap } from '@synod/actors'
import { clusterVersions } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { isGuardGroup, readFrames } from '../backup/format.ts'
import { BackupSource } from '../backup/source.ts'
import type { StartedActors } from './start-actors.ts'
import { levelReader } from './start-backups.ts'

test.for(clusterVersions.map(({ level }) => level))(
  '[BU27] an emptied node guards its backups until it learns level %i',
  async actual => {
    const map = initialMap({ nodes: ['n1', 'n2', 'n3'].map(nodeId), keyspaces: {} })
    const heard = new Set(['n1'])
    let stored = 1
    const actors = {
      running: { storedLevel: () => stored, identity: { amnesiac: true } },
      level: {
        report: () => ({ isNew: true }),
        incarnations: () => heard,
        tick() {
          stored = actual
        },
      },
    }
    const source = new BackupSource({
      node: { ask: () => Promise.reject(new Error('there is no group to ask')) },
      cluster: 'shop',
      keyspaces: {},
      map: async () => map,
      earlier: () => [],
      clusterId: () => null,
      timeline: () => undefined,
      level: levelReader(actors as unknown as StartedActors),
    })
    const isGuarded = async () => {
      for await (const frame of readFrames('the backup', await source.begin()))
        if (frame.type === 'group' && isGuardGroup(frame.group)) return true
      return false
    }
    expect(await isGuarded()).toBe(true)
    heard.add('n2')
    expect(await isGuarded()).toBe(actual >= 3)
  },
)
