/** Members are paused at random points while they run jobs. None may exit, and every job must take effect. */
import assert from 'node:assert/strict'
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { applicationFlags } from '../build/programs.ts'
import { openChannel, type Request } from '../contract/channel.ts'
import { until } from '../processes/cluster.fixture.ts'
import { random } from '../seed.ts'
import { nodeIds, oneOf, type Say, type Stage, unlessInterrupted } from './stage.ts'

const leaseMs = 2_000
/** Most pauses only make a renewal overdue. The last one outlasts the lease. */
const pausesMs = [0.05, 0.35, 0.35, 0.6, 1.3].map(share => share * leaseMs)
const producers = 12

interface Member {
  readonly child: ChildProcess
  readonly request: Request
  readonly exited: Promise<unknown>
}

export const pausedJobs: Stage = {
  name: 'pause-jobs',
  summary: 'random members are paused for up to 2.6 s while they run jobs',
  unit: 'cycles',
  long: 150,
  short: 8,
  async run(cycles, say) {
    const folder = mkdtempSync(join(tmpdir(), 'synod-paused-jobs-'))
    const called = new Set<string>()
    const members = nodeIds.map(() => forkMember(called))
    const killAll = async (): Promise<void> => {
      for (const { child } of members) child.kill('SIGKILL')
      await Promise.all(members.map(({ exited }) => exited))
    }
    const exits = members.map(async ({ exited }, at) => assert.fail(`${nodeIds[at]} exited: ${await exited}`))
    try {
      await unlessInterrupted(killAll, () =>
        Promise.race([
          ...exits,
          joinAll(members, folder).then(() => pauseUnderLoad(members, called, cycles, say)),
        ]),
      )
    } catch (error) {
      say(`the data of the members is kept in ${folder}`)
      throw error
    } finally {
      await killAll()
    }
    rmSync(folder, { recursive: true })
  },
}

function forkMember(called: Set<string>): Member {
  const child = fork(join(import.meta.dirname, 'job-member.ts'), { execArgv: [...applicationFlags] })
  const call = async (id: string): Promise<void> => {
    called.add(id)
    await sleep(random() * 400)
  }
  return { child, request: openChannel(child, { call }), exited: once(child, 'exit') }
}

async function joinAll(members: readonly Member[], folder: string): Promise<void> {
  const port = await freeBasePort()
  const common = {
    members: Object.fromEntries(nodeIds.map((name, at) => [name, `127.0.0.1:${port + at}`])),
    secret: 'the secret of the paused members',
    leaseMs,
  }
  await Promise.all(
    nodeIds.map((name, at) =>
      members[at]?.request('join', port + at, { ...common, name, data: join(folder, name) }),
    ),
  )
}

async function pauseUnderLoad(
  members: readonly Member[],
  called: ReadonlySet<string>,
  cycles: number,
  say: Say,
): Promise<void> {
  const ids: string[] = []
  let isOver = false
  let running = producers
  const produce = async (): Promise<void> => {
    while (!isOver) {
      const id = `job-${ids.length}`
      ids.push(id)
      await oneOf(members).request('run', id, random() < 0.5)
    }
    running -= 1
  }
  const pause = async (): Promise<void> => {
    await until('a job runs', () => called.size > 0)
    for (let cycle = 0; cycle < cycles; cycle++) {
      await sleep(random() * 500)
      const { child } = oneOf(members)
      child.kill('SIGSTOP')
      await sleep(oneOf(pausesMs))
      child.kill('SIGCONT')
    }
    isOver = true
    await until('all jobs have completed', () => running === 0)
  }
  await Promise.all([pause(), ...Array.from({ length: producers }, produce)])
  for (const id of ids) {
    assert.ok(called.has(id), `${id} has not called the service`)
    assert.equal(await oneOf(members).request('credits', id), 1, `the credits of ${id}`)
  }
  say(`${cycles} pauses, ${ids.length} jobs completed`)
}
