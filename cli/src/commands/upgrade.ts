/** `synod upgrade`: shows the release of each node, performs a rolling upgrade, and finalizes it. */

import { clusterLine } from '@synod/cluster/config/command.ts'
import { release } from '@synod/cluster/config/release.ts'
import type { VersionRequest } from '@synod/cluster/node/admin/cluster-version.ts'
import type { VersionStatus } from '@synod/cluster/node/status/node-status.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import {
  type NodeRelease,
  unknownRelease,
  whyNoRollingUpgrade,
} from '@synod/cluster/upgrade/node/running-release.ts'
import { answered, askAll, orderAny } from '../admin-client/ask-nodes.ts'
import { currentMembers } from '../admin-client/current-members.ts'
import {
  dataFolder,
  type FoundCluster,
  findCluster,
  sameCluster,
  type WhereOptions,
  whereOptions,
} from '../admin-client/find-cluster.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printJson, table } from '../program/output.ts'

interface Options extends WhereOptions {
  readonly restart?: true
  readonly confirm?: true
  readonly json?: true
}

export const upgrade: CommandDefinition = {
  examples: ['upgrade', 'upgrade --restart', 'upgrade --confirm'],
  define(command) {
    whereOptions(command)
      .option(
        '--restart',
        'perform a rolling restart of the local nodes with the installed release, and the current code of an application',
      )
      .option('--confirm', 'finalize the upgrade: enable the new features and disable rollback')
      .option('--json', 'print JSON')
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  const found = await currentMembers(await findCluster(options))
  if (options.restart === true) await restart(found, options)
  if (options.confirm === true) await orderAny(found, '/level', { way: 'confirm' } satisfies VersionRequest)
  const [nodes, versions] = await Promise.all([releasesOf(found), versionsOf(found)])
  const [clusterVersion] = versions
  if (options.json === true) {
    printJson({ installed: release, nodes, ...(clusterVersion && { level: clusterVersion }) })
    return
  }
  print(
    table(nodes, [
      { title: 'node', value: node => node.id },
      { title: 'release', value: node => node.release },
    ]),
  )
  const problem = whyNoRollingUpgrade(nodes, versions)
  if (problem !== undefined) throw new Failure(problem)
  const again = sameCluster(options)
  const procedure = options.url === undefined ? clusterLine('upgrade', '--restart', ...again) : manualRestart
  if (nodes.every(node => node.release === release)) print(`\nAll nodes run ${release}.`)
  else print(`\n${release} is installed. To start a rolling upgrade: ${procedure}`)
  if (clusterVersion !== undefined) print(rollbackText(clusterVersion, again))
}

function rollbackText({ since, next }: VersionStatus, again: readonly string[]): string {
  if (next === undefined) return `The cluster version requires release ${since} or later.`
  if (next.missing.length > 0) return 'The upgrade is not finalized: nodes can still run an earlier release.'
  return `You can roll back to release ${since} until you finalize the upgrade: ${clusterLine('upgrade', '--confirm', ...again)}`
}

const manualRestart =
  'restart one node at a time, and wait until /readyz returns 200 and the status command reports "Healthy" before the next'

async function restart(found: FoundCluster, options: Options): Promise<void> {
  const problem = whyNoRollingUpgrade(await releasesOf(found), await versionsOf(found))
  if (problem !== undefined) throw new Failure(problem)
  if (options.url !== undefined) {
    throw usageError(`--restart requires the data folder of a local cluster; otherwise, ${manualRestart}`)
  }
  const { rollingRestart } = await import('../admin-client/rolling-restart.ts')
  await rollingRestart(found, dataFolder(options), line => options.json === true || print(line))
}

/** Of the nodes that respond. */
async function versionsOf(found: FoundCluster): Promise<VersionStatus[]> {
  return answered(await askAll<VersionStatus>(found, '/level')).map(({ answer }) => answer)
}

async function releasesOf(found: FoundCluster): Promise<NodeRelease[]> {
  const responses = await askAll<{ readonly release?: string }>(found, '/status')
  return responses.map(one => ({
    id: one.id,
    release: 'answer' in one ? (one.answer.release ?? unknownRelease) : 'no answer',
  }))
}
