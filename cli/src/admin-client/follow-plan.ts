/** Waits while groups get other members, and tells each change. */
import { setTimeout as pause } from 'node:timers/promises'
import type { Step } from '@synod/cluster/node/members/next-step.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { listed } from '@synod/cluster/text/format.ts'
import { askAny } from './ask-nodes.ts'
import type { FoundCluster } from './find-cluster.ts'
import { overviewOf } from './observer.ts'

interface Plan {
  readonly next: Step | null
  readonly isQuiet: boolean
}

const lookMs = 500
/** Nodes hear of a change within a second. */
const calmLooks = 4
/** The snapshot of a group may have gigabytes. */
const stepWithinMinutes = 10

/** Resolves when every group is in its place. Throws `Failure` if the plan stands still. */
export async function followPlan(found: FoundCluster, tell: (step: Step) => void): Promise<void> {
  let last = ''
  let sinceMs = performance.now()
  for (let calm = 0; calm < calmLooks; ) {
    const { next, isQuiet } = await askAny<Plan>(found, '/plan')
    calm = next === null && isQuiet ? calm + 1 : 0
    const words = JSON.stringify(next)
    if (words !== last) sinceMs = performance.now()
    if (next !== null && words !== last) tell(next)
    last = words
    if (performance.now() - sinceMs > stepWithinMinutes * 60_000) throw await standstill(found)
    await pause(lookMs)
  }
}

async function standstill(found: FoundCluster): Promise<Failure> {
  const { verdict, progress = verdict.reason } = await overviewOf(found)
  return new Failure(
    `no replica has moved for ${stepWithinMinutes} minutes; the cluster keeps retrying. ${verdict.headline} ${progress}`,
  )
}

/** Says each step in a line. */
export function tellingSteps(say: (line: string) => void): (step: Step) => void {
  return ({ group, members }) => say(`moving ${group} to ${listed(members)}`)
}
