/**
 * Kills or freezes leaders one after the other under a light load, and measures how long the group does not acknowledge writes.
 */

import { atExit } from './harness/cleanup.ts'
import { Probes } from './harness/probes.ts'
import { waitFor } from './harness/wait.ts'

interface Leader {
  readonly node: string
  readonly pid: number
}

/** A member's view of the group. `leads` is true if the member itself says so. */
export interface MemberView {
  readonly node: string
  readonly leads: boolean
  /** The last log positions that are chosen and applied, as far as the member knows. */
  readonly chosen: number
  readonly applied: number
}

export interface KillTarget {
  readonly name: string
  readonly members: number
  put(number: number): Promise<void>
  /** The views of all members that answer. */
  views(): Promise<readonly MemberView[]>
  pidOf(node: string): Promise<number | undefined>
  /** Starts the killed process again. */
  restart(node: string): Promise<void>
  stop(): Promise<void>
}

export interface Kills {
  /** One value per kill, in milliseconds. */
  readonly ms: readonly number[]
  readonly done: number
  readonly failed: number
  readonly firstFailure: string | undefined
}

/** A killed process closes its connections. A frozen one stays silent, like a machine that lost power. */
export type Fault = 'killed' | 'frozen'

const wholeWithinMs = 60_000
const writeWithinMs = 30_000

export async function killLeaders(
  target: KillTarget,
  fault: Fault,
  kills: number,
  progress: (what: string) => void,
  signal: (pid: number, name: NodeJS.Signals) => void = process.kill,
): Promise<Kills> {
  const probes = new Probes(number => target.put(number))
  const ms: number[] = []
  try {
    while (ms.length < kills) {
      if (ms.length % 10 === 0)
        progress(`failover: ${target.name}, ${ms.length} of ${kills} leaders ${fault}`)
      await whole(target)
      const leader = await leaderOf(target)
      const resume = (): void => {
        if (fault === 'frozen') signal(leader.pid, 'SIGCONT')
      }
      const forget = atExit(resume)
      const failedAt = performance.now()
      try {
        signal(leader.pid, fault === 'frozen' ? 'SIGSTOP' : 'SIGKILL')
        ms.push(await probes.nextSuccess(failedAt, writeWithinMs))
      } finally {
        forget()
        resume()
      }
      if (fault === 'killed') await target.restart(leader.node)
    }
    await whole(target)
  } finally {
    await probes.stop()
  }
  return { ms, ...probes.counts }
}

/**
 * Waits until all members run, one leads, and each has applied everything that was chosen anywhere when this began.
 */
async function whole(target: KillTarget): Promise<void> {
  let until: number | undefined
  await waitFor(`all members of ${target.name} caught up`, wholeWithinMs, async () => {
    const views = await target.views()
    if (views.length < target.members) return undefined
    until ??= Math.max(...views.map(view => view.chosen))
    return isWhole(views, target.members, until) || undefined
  })
}

export function isWhole(views: readonly MemberView[], members: number, until: number): boolean {
  return (
    views.length === members &&
    views.filter(view => view.leads).length === 1 &&
    views.every(view => view.applied >= until)
  )
}

async function leaderOf(target: KillTarget): Promise<Leader> {
  return waitFor(`a leader of ${target.name}`, wholeWithinMs, async () => {
    // A member that was cut off may still say that it leads.
    const leading = (await target.views()).filter(view => view.leads)
    const [found, ...others] = leading
    if (found === undefined || others.length > 0) return undefined
    const pid = await target.pidOf(found.node)
    return pid === undefined ? undefined : { node: found.node, pid }
  })
}
