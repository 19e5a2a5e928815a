import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { type Application as Outside, Simulation } from '@synod/runtime/simulation'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { Application } from '../../../application/application.ts'
import { join } from '../../../hosts/join/join.ts'
import { nodesFor, Process } from '../../../hosts/simulation/process.ts'
import { Account } from '../../queries/deployments.fixture.ts'
import { type Group, nowhereIn } from '../groups.ts'
import { awaitPosition } from './handlers.ts'

interface Cluster {
  readonly sim: Simulation
  readonly environment: Outside
  /** On a follower. */
  readonly group: Group
  /** Commits a command that changes no row, which the change stream therefore does not report. */
  commit(): Promise<void>
  /** Resolves to the virtual time at which the wait has ended, and the number of timers that it has set. */
  wait(point: number, waitMs: number): Promise<{ atMs: number; timers: number }>
}

function onCluster(program: (cluster: Cluster) => Promise<void>): Promise<void> {
  const sim = new Simulation({ seed: 1, nodes: nodesFor(undefined) })
  return sim.play(async environment => {
    const processes = sim.nodes.map(
      node => new Process({ sim, node, environment, asleepMs: () => 0 }, { actors: [Account] }),
    )
    await (processes[0] as Process).application.get(Account, 'a').add(1)
    await environment.sleep(1_000)
    const leader = (processes.find(({ leads }) => leads) as Process).application.wiring
    const follower = processes.find(({ leads }) => !leads) as Process
    const { groups, store } = follower.application.wiring
    const [group] = groups.all
    const commit = async () => {
      const noChange = { op: 'delete', ...nowhereIn(group, groups), version: 0 } as const
      await leader.store.commit([noChange], { dueAt: environment.nowMs() + 1_000 })
    }
    const wait = async (point: number, waitMs: number) => {
      const timers = { schedule: vi.fn(store.environment.schedule), sleep: vi.fn(store.environment.sleep) }
      await awaitPosition(group, point, waitMs, { ...store.environment, ...timers })
      return { atMs: sim.now, timers: timers.schedule.mock.calls.length + timers.sleep.mock.calls.length }
    }
    await program({ sim, environment, group, commit, wait })
  })
}

/** Returns a function for the virtual time of the turn in which the replica has reached the position. */
function watchPosition({ sim, group }: Cluster, point: number): () => number | undefined {
  let atMs: number | undefined
  sim.check(() => {
    if (group.changeStream.point >= point) atMs ??= sim.now
  })
  return () => atMs
}

test('[OQ41] a wait ends in the turn that applies its position, and not for earlier ones', () =>
  onCluster(async cluster => {
    const { group, commit, wait, environment } = cluster
    const point = group.changeStream.point + 3
    const reachedAtMs = watchPosition(cluster, point)
    const waited = wait(point, 1_000)
    for (let count = 0; count < 3; count++) {
      await environment.sleep(77)
      await commit()
    }
    expect(await waited).toEqual({ atMs: reachedAtMs(), timers: 1 })
    expect(await wait(point, 1_000)).toEqual({ atMs: reachedAtMs(), timers: 0 })
  }))

test('[OQ41] a wait ends at its deadline if the position is not reached', () =>
  onCluster(async ({ sim, group, wait }) => {
    const dueMs = sim.now + 333
    expect(await wait(group.changeStream.point + 1, 333)).toEqual({ atMs: expect.closeTo(dueMs), timers: 1 })
  }))

test('[OQ41] a real member ends a wait without a timer', { timeout: 60_000 }, async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-position-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const app = await join({ actors: [Account], data, deadlineMs: 60_000 })
  onTestFinished(() => app.leave())
  const { groups, store } = (app as unknown as Application).wiring
  const [group] = groups.all
  const cancel = vi.fn()
  const waited = awaitPosition(group, group.changeStream.point + 1, 60_000, {
    ...store.environment,
    schedule: () => cancel,
  })
  await app.get(Account, 'a').add(1)
  await waited
  expect(cancel).toHaveBeenCalledOnce()
})
