import { newestClusterVersion, type RunningNode } from '@synod/runtime/host'
import { nodeId } from '@synod/runtime/protocol'
import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { ClusterId, VersionReport } from '../gossip/messages.ts'
import { ClusterVersion } from './cluster-version.ts'

const ids = ['n1', 'n2', 'n3'].map(nodeId)
const secondMs = 1_000

/** Nodes that tell each other their version once a second, as their hosts do. */
class Nodes {
  nowMs = 0
  members = ids
  areConfirmed = true
  reminders = 0
  isDiskFull = false
  finalizesUpgrade = false
  readonly running = ids.map(() => this.#run())
  readonly versions: ClusterVersion[]
  readonly notes: string[] = []
  readonly finalized: string[] = []
  readonly keptWritten = new Map<number, number>()
  readonly ids = new Map<number, ClusterId>()
  readonly proposedIds = new Map<number, string>()
  /** Nodes that run the previous release. */
  readonly old = new Set<number>()
  readonly silent = new Set<number>()

  constructor(isNew: boolean) {
    if (!isNew) for (const at of ids.keys()) this.keptWritten.set(at, 8)
    this.versions = ids.map((_, at) => this.#start(at))
  }

  #run(stored = 8, amnesiac = false) {
    return {
      stored,
      writtenVersion: 8,
      storedVersion() {
        return this.stored
      },
      raiseStore(version: number) {
        this.stored = version
      },
      note: (name: string) => void this.notes.push(name),
      identity: { incarnation: '1-a', amnesiac } as RunningNode['identity'],
    }
  }

  #start(at: number): ClusterVersion {
    const node = ids[at] ?? nodeId('n0')
    const version = new ClusterVersion({
      node,
      members: () => this.members,
      areConfirmed: () => this.areConfirmed,
      written: this.keptWritten.get(at),
      identity: this.ids.get(at),
      proposedId: this.proposedIds.get(at),
      map: () => 1,
      olderStatus: () => undefined,
      finalizesUpgrade: this.finalizesUpgrade,
      remind: () => void this.reminders++,
      onFinalized: () => void this.finalized.push(node),
      nowMs: () => this.nowMs,
      save: facts => {
        if (this.isDiskFull) throw Object.assign(new Error('no space'), { code: 'ENOSPC' })
        if ('written' in facts) this.keptWritten.set(at, facts.written)
        else if ('proposedId' in facts) this.proposedIds.set(at, facts.proposedId)
        else this.ids.set(at, facts)
      },
    })
    version.start(this.running[at] as Nodes['running'][number])
    return version
  }

  /** `stored`: what its disk has. */
  restart(at: number, stored = this.running[at]?.stored): void {
    this.running[at] = this.#run(stored, this.running[at]?.identity?.amnesiac)
    this.versions[at] = this.#start(at)
  }

  /** Restarts it with an empty folder. A node that joins is not `amnesiac`. */
  empty(at: number, amnesiac = true): void {
    for (const stored of [this.proposedIds, this.keptWritten, this.ids]) stored.delete(at)
    this.running[at] = this.#run(8, amnesiac)
    this.versions[at] = this.#start(at)
  }

  seconds(count: number, eachMs = secondMs): void {
    for (let second = 0; second < count; second++) {
      this.nowMs += eachMs
      for (const [at, version] of this.versions.entries()) {
        if (this.old.has(at) || this.silent.has(at)) continue
        for (const from of ids.keys()) if (from !== at && !this.silent.has(from)) this.report(from, at)
        version.tick()
      }
    }
  }

  report(from: number, to: number): void {
    const own = (this.versions[from] as ClusterVersion).report()
    const version = this.old.has(from) ? { ...own, release: '0.8.0', knows: 8 } : own
    this.versions[to]?.onReport(nodeId(`n${from + 1}`), { level: version })
  }

  get distinctIds() {
    return new Set([...this.ids.values()].map(({ id }) => id)).size
  }
  get stored() {
    return this.running.map(node => node.stored)
  }
  get written() {
    return this.running.map(node => node.writtenVersion)
  }
}

const all = (version: number) => ids.map(() => version)

describe('the cluster version', () => {
  test('[LV6] a new cluster rises as soon as its nodes have met', () => {
    const nodes = new Nodes(true)
    nodes.silent.add(2)
    nodes.seconds(10)
    expect(nodes.stored).toEqual(all(8))
    nodes.silent.clear()
    nodes.seconds(3)
    expect([nodes.stored, nodes.written, nodes.notes]).toEqual([
      all(newestClusterVersion),
      all(newestClusterVersion),
      [],
    ])
    expect(nodes.versions[0]?.status()).toEqual({ level: newestClusterVersion, since: '0.9.0' })
  })

  test.each([
    { isNew: false, finalized: ids },
    { isNew: true, finalized: [] },
  ])('[LV2] each node reports a finalization once, but not a bootstrap: %o', ({ isNew, finalized }) => {
    const nodes = new Nodes(isNew)
    nodes.seconds(1)
    nodes.versions[0]?.confirm()
    nodes.seconds(3)
    nodes.restart(1)
    nodes.seconds(3)
    expect(nodes.finalized).toEqual(finalized)
  })

  test.each([
    { stored: 8, written: 8 },
    { stored: 9, written: 8 },
    { stored: 9, written: 9 },
  ])('[LV3, LV6] an emptied node adopts %o in the handshake, and keeps it', versions => {
    const nodes = new Nodes(false)
    nodes.empty(0)
    expect([nodes.versions[0]?.announced(), nodes.written[0]]).toEqual([undefined, 8])
    nodes.versions[0]?.onHandshake({ versions })
    expect(nodes.versions[0]?.report()).toMatchObject({ ...versions, isNew: false })
    nodes.restart(0)
    expect([nodes.versions[0]?.announced(), nodes.finalized]).toEqual([versions, []])
  })

  test('[LV6] a crash between storing and writing the newest version does not stall a bootstrap', () => {
    const nodes = new Nodes(true)
    nodes.restart(1, newestClusterVersion)
    nodes.seconds(4)
    expect([nodes.written, nodes.ids.size, nodes.distinctIds]).toEqual([all(newestClusterVersion), 3, 1])
  })

  test('[LV19, LV20] an older client delays the finalization, and is rejected after it', () => {
    const nodes = new Nodes(false)
    const [first, second] = nodes.versions as [ClusterVersion, ClusterVersion]
    expect(second.onClientRequest(8)).toBeUndefined()
    nodes.seconds(1)
    for (const version of [first, second])
      expect(() => version.confirm()).toThrow('n2 has a connect client of an earlier release')
    nodes.seconds(5)
    second.onClientRequest(newestClusterVersion)
    second.confirm()
    expect(nodes.written).toEqual(all(8))
    expect(second.onClientRequest(8)).toContain('upgrade its synod package to 0.9.0')
    expect(second.onClientRequest(newestClusterVersion)).toBeUndefined()
  })

  test('[LV20] an older client does not delay a new cluster', () => {
    const nodes = new Nodes(true)
    for (const version of nodes.versions) version.onClientRequest(8)
    nodes.seconds(1)
    expect(nodes.stored).toEqual(all(newestClusterVersion))
  })

  test('[LV2] a node that fails to store the version reports no finalization', () => {
    const nodes = new Nodes(false)
    nodes.seconds(1)
    Object.assign(nodes.running[0] ?? {}, { raiseStore() {} })
    nodes.versions[0]?.confirm()
    expect(nodes.finalized).toEqual([])
  })

  test('[LV3] a node that is lost during finalization blocks it until it starts with an empty disk', () => {
    const nodes = new Nodes(false)
    nodes.seconds(1)
    nodes.silent.add(2)
    nodes.versions[0]?.confirm()
    nodes.seconds(10)
    expect([nodes.stored, nodes.written]).toEqual([[newestClusterVersion, newestClusterVersion, 8], all(8)])
    nodes.empty(2)
    nodes.silent.clear()
    nodes.seconds(3)
    expect(nodes.written).toEqual(all(newestClusterVersion))
  })

  test('[LV6] a restart resumes a bootstrap', () => {
    const nodes = new Nodes(true)
    nodes.silent.add(2)
    nodes.seconds(1)
    for (const at of [0, 1]) nodes.restart(at)
    nodes.silent.clear()
    nodes.seconds(3)
    expect([nodes.written, nodes.notes]).toEqual([all(newestClusterVersion), []])
    expect(nodes.versions.map(one => one.report().isNew)).not.toContain(true)
  })

  test('[LV6] a new cluster with a founder of the previous release adopts the version of that founder', () => {
    const nodes = new Nodes(true)
    const founder = { ...(nodes.versions[2] as ClusterVersion).report(), release: '0.8.0', knows: 8 }
    const hear = (level: VersionReport): void => {
      for (const version of nodes.versions.slice(0, 2)) version.onReport(nodeId('n3'), { level })
      nodes.seconds(2)
    }
    nodes.silent.add(2)
    hear({ ...founder, stored: 7, written: 7 })
    expect(nodes.versions.map(one => one.announced())).toEqual([undefined, undefined, undefined])
    hear({ ...founder, isNew: false })
    expect(nodes.versions[0]?.announced()).toEqual({ stored: 8, written: 8 })
  })

  test('[LV6] a new cluster writes the newest version although a founder fails after its first report', () => {
    const nodes = new Nodes(true)
    nodes.report(2, 0)
    nodes.silent.add(2)
    nodes.seconds(3)
    expect(nodes.written).toEqual([newestClusterVersion, newestClusterVersion, 8])
    nodes.silent.clear()
    nodes.seconds(1)
    expect(nodes.written).toEqual(all(newestClusterVersion))
  })

  test('[LV6] a new single node writes the newest version after its first check', () => {
    const nodes = new Nodes(true)
    nodes.members = ids.slice(0, 1)
    nodes.versions[0]?.tick()
    expect(nodes.written[0]).toBe(newestClusterVersion)
  })

  test.each([true, false])(
    '[LV6] replacing every disk or node does not finalize an upgrade: %s',
    amnesiac => {
      const nodes = new Nodes(false)
      for (const at of [0, 1, 2]) {
        nodes.empty(at, amnesiac)
        nodes.seconds(5)
      }
      expect(nodes.stored).toEqual(all(8))
      expect(nodes.versions[0]?.status().next).toMatchObject({ missing: [] })
      nodes.versions[0]?.confirm()
      nodes.seconds(3)
      expect([nodes.written, nodes.notes]).toEqual([all(newestClusterVersion), ['confirmed']])
    },
  )

  test('[LV2] an upgrade waits for its confirmation, with a daily reminder', () => {
    const nodes = new Nodes(false)
    nodes.seconds(48, 3_600 * secondMs)
    expect([nodes.stored, nodes.reminders]).toEqual([all(8), 2 * ids.length])
    expect(nodes.versions[0]?.status().next).toEqual({ release: '0.9.0', missing: [] })
    nodes.versions[2]?.confirm()
    nodes.seconds(3)
    expect([nodes.written, nodes.notes]).toEqual([all(newestClusterVersion), ['confirmed']])
  })

  test('[LV2] a confirmation in advance waits for the last node', () => {
    const nodes = new Nodes(false)
    nodes.finalizesUpgrade = true
    nodes.restart(0)
    nodes.old.add(2)
    nodes.seconds(5)
    expect(nodes.stored).toEqual(all(8))
    nodes.old.clear()
    nodes.seconds(3)
    expect(nodes.written).toEqual(all(newestClusterVersion))
  })

  test('[LV2] it needs the word of every node', () => {
    const nodes = new Nodes(false)
    nodes.old.add(1)
    nodes.silent.add(2)
    nodes.seconds(2)
    const { missing = [] } = nodes.versions[0]?.status().next ?? {}
    expect(missing).toEqual([
      'n2 runs 0.8.0: restart it with 0.9.0 first',
      'n3 is unreachable: start it with 0.9.0 first',
    ])
    expect(() => nodes.versions[0]?.confirm()).toThrow(missing[0])
    expect(nodes.stored).toEqual(all(8))
  })

  test('[LV2, ME8] a node that has left holds nobody back', () => {
    const nodes = new Nodes(false)
    nodes.old.add(2)
    nodes.seconds(5)
    nodes.members = ids.slice(0, 2)
    nodes.old.clear()
    nodes.silent.add(2)
    nodes.versions[0]?.confirm()
    nodes.seconds(5)
    expect(nodes.stored).toEqual([newestClusterVersion, newestClusterVersion, 8])
  })

  test('[LV1, LV3] a newer version is written once every node has stored it, and those that were away follow', () => {
    const nodes = new Nodes(false)
    nodes.seconds(2)
    nodes.versions[0]?.confirm()
    nodes.silent.add(2)
    nodes.seconds(60)
    expect([nodes.stored, nodes.written]).toEqual([[newestClusterVersion, newestClusterVersion, 8], all(8)])
    nodes.silent.clear()
    nodes.seconds(3)
    expect([nodes.stored, nodes.written]).toEqual([all(newestClusterVersion), all(newestClusterVersion)])
    // With an empty disk.
    nodes.empty(1)
    nodes.seconds(3)
    expect([nodes.stored, nodes.written]).toEqual([all(newestClusterVersion), all(newestClusterVersion)])
  })

  test('[LV1] it still is when all restart, and one of them never comes back', () => {
    const nodes = new Nodes(true)
    nodes.seconds(5)
    nodes.silent.add(2)
    for (const at of [0, 1]) nodes.restart(at)
    expect(nodes.written.slice(0, 2)).toEqual([newestClusterVersion, newestClusterVersion])
  })

  test('[LV8] all members keep one id, whoever of them restarts or loses its disk', () => {
    const nodes = new Nodes(true)
    nodes.seconds(5)
    const id = nodes.ids.get(0)
    expect(id).toEqual({ id: expect.stringMatching(/^[0-9a-f-]{36}$/), isNamed: true })
    for (const at of [0, 1, 2]) {
      nodes.empty(at)
      nodes.seconds(5)
    }
    expect([...nodes.ids.values()]).toEqual([id, id, id])
  })

  test('[LV8] a new cluster has an ID although its first member fails after one report', () => {
    const nodes = new Nodes(true)
    nodes.report(0, 1)
    nodes.silent.add(0)
    nodes.seconds(2)
    expect([nodes.ids.size, nodes.distinctIds]).toEqual([2, 1])
    nodes.restart(0)
    nodes.silent.clear()
    nodes.seconds(2)
    expect([nodes.ids.size, nodes.distinctIds]).toEqual([3, 1])
  })

  test('[LV8] a bootstrap yields one ID in any order of reports, handshakes and restarts', () => {
    const node = fc.integer({ min: 0, max: 2 })
    const action = fc.constantFrom('report', 'report', 'report', 'tick', 'tick', 'handshake', 'restart')
    const steps = fc.array(fc.tuple(action, node, node), { minLength: 20, maxLength: 60 })
    fc.assert(
      fc.property(steps, schedule => {
        const nodes = new Nodes(true)
        for (const version of nodes.versions) version.tick()
        for (const [step, from, to] of schedule) {
          const peer = nodes.versions[from] as ClusterVersion
          if (step === 'tick') nodes.versions[to]?.tick()
          else if (step === 'restart') nodes.restart(to)
          else if (step === 'handshake')
            nodes.versions[to]?.onHandshake({ versions: peer.announced() }, peer.clusterId.generated())
          else if (from !== to) nodes.report(from, to)
          if (nodes.written[to] === newestClusterVersion) expect(nodes.ids.has(to)).toBe(true)
        }
        nodes.seconds(3)
        expect([nodes.ids.size, nodes.distinctIds]).toEqual([3, 1])
      }),
      { numRuns: 2_000 },
    )
  })

  test('[LV8] a first member that lost its disk creates no ID while another may adopt its earlier proposal', () => {
    const nodes = new Nodes(true)
    nodes.report(0, 1)
    nodes.report(2, 1)
    nodes.empty(0)
    nodes.report(0, 2)
    nodes.report(1, 2)
    nodes.versions[2]?.tick()
    nodes.report(1, 0)
    nodes.report(2, 0)
    for (const version of nodes.versions) version.tick()
    nodes.seconds(2)
    expect([nodes.ids.size, nodes.distinctIds]).toEqual([3, 1])
  })

  test('[LV9] a node that began alone, and lost its disk, waits to hear of the others', () => {
    const nodes = new Nodes(true)
    nodes.seconds(5)
    const id = nodes.ids.get(0)
    nodes.empty(0)
    const [emptied] = nodes.running
    nodes.members = ids.slice(0, 1)
    nodes.areConfirmed = false
    nodes.seconds(5)
    expect([nodes.ids.get(0), emptied?.stored]).toEqual([undefined, 8])
    expect(() => nodes.versions[0]?.confirm()).toThrow(
      'n1 has lost its durable state: wait until it is ready',
    )
    // As if its folder had been put back from a time before the id.
    emptied?.raiseStore(newestClusterVersion)
    nodes.seconds(5)
    expect([nodes.ids.get(0), emptied?.writtenVersion]).toEqual([undefined, newestClusterVersion])
    nodes.members = ids
    nodes.areConfirmed = true
    nodes.seconds(5)
    expect([nodes.ids.get(0), emptied?.stored]).toEqual([id, newestClusterVersion])
  })

  test('[LV8] a converted cluster without an ID gets one', () => {
    const nodes = new Nodes(false)
    nodes.seconds(5)
    expect([nodes.ids.size, nodes.distinctIds, nodes.written]).toEqual([3, 1, all(8)])
  })

  test('[BU6, LV8] a cluster that began with a backup keeps its id', () => {
    const nodes = new Nodes(false)
    const restored = { id: 'of the backup' }
    for (const at of [0, 2]) {
      nodes.ids.set(at, restored)
      nodes.restart(at, newestClusterVersion)
    }
    nodes.seconds(5)
    expect(nodes.ids.get(1)).toEqual(restored)
  })
})

test('[FU32] on a full disk, a node uses a new version only after it could store it', () => {
  const nodes = new Nodes(false)
  nodes.finalizesUpgrade = true
  nodes.restart(0)
  nodes.isDiskFull = true
  nodes.seconds(3)
  nodes.versions[0]?.onHandshake({
    versions: { stored: newestClusterVersion, written: newestClusterVersion },
  })
  expect(nodes.running[0]?.writtenVersion).toBe(8)
  nodes.isDiskFull = false
  nodes.seconds(1)
  expect([nodes.running[0]?.writtenVersion, nodes.keptWritten.get(0)]).toEqual([
    newestClusterVersion,
    newestClusterVersion,
  ])
})
