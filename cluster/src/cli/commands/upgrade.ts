/** `cluster upgrade`: which release each node runs, and restarts in turn with the one that is installed. */

import { answered, askAll, orderAny } from '../../admin-client/ask-nodes.ts'
import { currentMembers } from '../../admin-client/current-members.ts'
import {
  dataFolder,
  type FoundCluster,
  findCluster,
  request,
  sameCluster,
  type WhereOptions,
  whereOptions,
} from '../../admin-client/find-cluster.ts'
import { clusterLine } from '../../config/command.ts'
import { release } from '../../config/release.ts'
import type { VersionRequest } from '../../node/admin/cluster-version.ts'
import type { VersionStatus } from '../../node/status/node-status.ts'
import { exitCode, Failure } from '../../process/failure.ts'
import { duration } from '../../text/format.ts'
import type { CommandDefinition } from '../command.ts'
import { print, printJson, table } from '../output.ts'

interface Options extends WhereOptions {
  readonly restart?: true
  readonly confirm?: true
  readonly hold?: true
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
      .option('--hold', 'keep nodes of release 0.2.0 from finalizing their upgrade after 24 hours')
      .option('--json', 'print JSON')
      .action((options: Options) => act(options))
  },
}

async function act(options: Options): Promise<void> {
  const found = await currentMembers(await findCluster(options))
  if (options.restart === true) await restart(found, options)
  if (options.confirm === true) await order(found, 'confirm')
  else if (options.hold === true) await order(found, 'hold')
  const nodes = await releasesOf(found)
  const [level] = answered(await askAll<VersionStatus>(found, '/level')).map(({ answer }) => answer)
  if (options.json === true) {
    printJson({ installed: release, nodes, ...(level && { level }) })
    return
  }
  print(
    table(nodes, [
      { title: 'node', value: node => node.id },
      { title: 'release', value: node => node.release },
    ]),
  )
  const again = sameCluster(options)
  const behind = nodes.filter(node => node.release !== release)
  if (await cannotMix(found)) throw new Failure(stopFirst)
  const procedure = options.url === undefined ? clusterLine('upgrade', '--restart', ...again) : manualRestart
  if (behind.length === 0) print(`\nAll nodes run ${release}.`)
  else print(`\n${release} is installed. To start a rolling upgrade: ${procedure}`)
  if (level !== undefined) print(wayBack(level, again))
}

/** Whether the nodes may still return to the release before. */
function wayBack({ since, next }: VersionStatus, again: readonly string[]): string {
  if (next === undefined) return `The cluster version requires release ${since} or later.`
  const confirm = clusterLine('upgrade', '--confirm', ...again)
  if (next.missing.length > 0) return 'The upgrade is not finalized: nodes can still run an earlier release.'
  const until = next.inMs === undefined ? '' : ` for ${duration(next.inMs)}, or`
  return `You can roll back${until} until you finalize the upgrade: ${confirm}`
}

async function order(found: FoundCluster, way: VersionRequest['way']): Promise<void> {
  await orderAny(found, '/level', { way } satisfies VersionRequest)
}

const manualRestart =
  'restart one node at a time, and wait until /readyz returns 200 and the status command reports "Healthy" before the next'

const stopFirst =
  'the running release does not support a rolling upgrade to this one: stop the cluster, and start it again'

/** The first release of all spoke another language between nodes. It did not know this route. */
async function cannotMix({ nodes, token }: FoundCluster): Promise<boolean> {
  const answers = nodes.map(({ url }) =>
    request(`${url}/admin/now`, { token }).then(
      ({ status }) => status,
      () => 0,
    ),
  )
  return (await Promise.all(answers)).includes(404)
}

async function restart(found: FoundCluster, options: Options): Promise<void> {
  if (await cannotMix(found)) throw new Failure(stopFirst)
  if (options.url !== undefined) {
    throw new Failure(
      `--restart requires the data folder of a local cluster; otherwise, ${manualRestart}`,
      exitCode.usage,
    )
  }
  const { rollingRestart } = await import('../../admin-client/rolling-restart.ts')
  await rollingRestart(found, dataFolder(options), line => options.json === true || print(line))
}

/** The first releases do not tell theirs. */
async function releasesOf(found: FoundCluster) {
  const told = await askAll<{ readonly release?: string }>(found, '/status')
  const releases = new Map(answered(told).map(({ id, answer }) => [id, answer.release ?? 'an earlier one']))
  return found.nodes.map(({ id }) => ({ id, release: releases.get(id) ?? 'no answer' }))
}
