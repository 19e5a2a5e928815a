/** Rotates the secret of a local cluster. The launcher changes the files and tracks the progress; this restarts the processes. */
import { join } from 'node:path'
import { readRunning } from '@synod/cluster/launcher/running.ts'
import type { RotationProgress } from '@synod/cluster/launcher/secrets.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { currentMembers } from './current-members.ts'
import { answerOf, type FoundCluster, findCluster, request } from './find-cluster.ts'
import {
  countVoters,
  restartDashboard,
  restartNode,
  restartProcess,
  untilHealthy,
} from './rolling-restart.ts'

const stepNames = ['accept the old and the new secret', 'send the new secret', 'accept only the new secret']

/** Runs `onlyStep`, or else all remaining steps. Resumes an interrupted rotation. Throws `Failure`. */
export async function rotateSecret(
  data: string,
  onlyStep: number | undefined,
  report: (line: string) => void,
): Promise<void> {
  const found = await membersIn(data)
  if ((await countVoters(found)) < 3 || readRunning(data)?.restart === false) {
    throw new Failure(
      `a rolling restart requires at least three voting nodes and automatic restarts; instead, stop the cluster, delete ${join(data, 'secret')}*, and start it again`,
    )
  }
  const current = await askLauncher(found)
  const due = current.pending.length > 0 ? current.step : current.step + 1
  for (let step = onlyStep ?? due; step <= (onlyStep ?? stepNames.length); step++)
    await runStep(data, step, report)
}

async function runStep(data: string, step: number, report: (line: string) => void): Promise<void> {
  const before = await membersIn(data)
  const { pending } = await askLauncher(before, { step })
  report(`step ${step} of 3: ${stepNames[step - 1]}`)
  const found = await membersIn(data)
  for (const id of pending) {
    if (id === 'dashboard') await restartDashboard(found, data)
    else if (found.nodes.some(node => node.id === id)) await restartNode(found, data, id)
    // A drained node has no replicas, but still accepts the old secret.
    else await restartProcess(data, id)
    report(`  ${id} restarted`)
  }
  await untilHealthy(found, `after step ${step}`)
}

/** Uses the folder's current token, because one in `SYNOD_TOKEN` may become invalid on the way. */
async function membersIn(data: string): Promise<FoundCluster> {
  return currentMembers({ ...(await findCluster({ data })), token: readRunning(data)?.adminToken })
}

async function askLauncher({ launcher, token }: FoundCluster, body?: object): Promise<RotationProgress> {
  const url = `${launcher}/api/secret`
  const response = await request(url, { token, body, method: body === undefined ? 'GET' : 'POST' })
  return (await answerOf(response, url)) as RotationProgress
}
