/** How an operator performs each action of the model, according to docs/how-to. */
import type { ShardMap } from '@synod/actors'
import { until } from '../processes/cluster.fixture.ts'
import { groupsByShard } from './convergence.ts'
import { servedFingerprint } from './credentials.ts'
import type { Deployment } from './deployment.ts'
import { type ActionName, type Args, allNodes, type Model, tlsModes } from './model.ts'
import type { Workload } from './workload.ts'

export interface StepContext {
  readonly cluster: Deployment
  readonly workload: Workload
  readonly before: Model
  readonly after: Model
  readonly backupFile: string
  /** Every named token that was ever created, by name. */
  readonly issuedTokens: Map<string, string>
  /** Makes a new, empty deployment the target of clients and of later steps. */
  redeploy(): Deployment
}

type Procedure = (context: StepContext, args: Args) => Promise<unknown>

const drain = underLoad(({ cluster }, [node = '', state]) =>
  remove(cluster, node, state, () => cluster.cli('drain', node)),
)

export const procedures: Readonly<Record<ActionName, Procedure>> = {
  startWithVr: ({ redeploy }) => redeploy().bootstrap(),

  join: underLoad(({ cluster }, [node = '']) => startAtNewAddress(cluster, node)),

  replace: underLoad(({ cluster }, [old = '', node = '', state]) =>
    remove(cluster, old, state, () =>
      Promise.all([cluster.cli('replace', old, node), startAtNewAddress(cluster, node)]),
    ),
  ),

  drain,

  emptyDisk: underLoad(async ({ cluster }, [node = '']) => {
    await cluster.stop(node, 'SIGKILL')
    cluster.eraseDisk(node)
    await Promise.all([cluster.start(node), cluster.exhaustDescriptorsDuringCopy(node)])
  }),

  changeAddress: underLoad(async ({ cluster }, [node = '']) => {
    await cluster.stop(node)
    await startAtNewAddress(cluster, node)
  }),

  addKeyspace: underLoad(({ cluster }, [name = '']) => cluster.cli('keyspace', 'add', name)),

  move: underLoad(async ({ cluster }, [shard = '', target = '']) => {
    const { keyspaces } = await cluster.admin<ShardMap>(0, '/map')
    await cluster.cli('move', shard, groupsByShard(keyspaces)[target] ?? target)
  }),

  backup: ({ cluster, workload, before, backupFile }) =>
    workload.duringBackup(before.keyspaces, () => cluster.cli('backup', backupFile)),

  async restore({ cluster, workload, backupFile, redeploy }, [, flag]) {
    await cluster.close()
    const restored = redeploy()
    restored.founderArgs = ['--restore', backupFile]
    await restored.bootstrap()
    if (flag === 'dropFlag') restored.founderArgs = []
    await workload.rewindToBackup()
  },

  rollingRestart: underLoad(restartAll),

  enableTls: underLoad(async context => {
    const { cluster, before, after } = context
    for (const mode of tlsModes.slice(
      tlsModes.indexOf(before.tlsMode) + 1,
      tlsModes.indexOf(after.tlsMode) + 1,
    )) {
      cluster.credentials.tlsMode = mode
      await restartAll(context)
    }
  }),

  renewCertificates: underLoad(async ({ cluster, before }) => {
    for (const node of allNodes(before)) {
      const issued = await cluster.credentials.issue(node, cluster.host(node))
      await until(
        `${node} serves its new certificate`,
        async () => (await servedFingerprint(cluster.url(node))) === issued,
      )
    }
  }),

  rotateSecret: underLoad(async context => {
    const { credentials } = context.cluster
    while (credentials.rotationSteps < context.after.rotationSteps) {
      credentials.rotationSteps++
      await restartAll(context)
    }
  }),

  createToken: underLoad(async ({ cluster, issuedTokens }, [name = '']) => {
    issuedTokens.set(name, (await cluster.cli('token', 'create', name, '--read', 'kv')).trim())
  }),

  revokeToken: underLoad(({ cluster }, [name = '']) => cluster.cli('token', 'revoke', name)),

  addReadReplica: underLoad(({ cluster }, [node = '']) => {
    cluster.joinedAsReadReplica.add(node)
    return startAtNewAddress(cluster, node)
  }),

  promote: underLoad(({ cluster }, [node = '']) => cluster.cli('promote', node)),

  removeReadReplica: drain,

  export: ({ cluster, workload, before }) =>
    workload.duringExport(before.keyspaces, () => cluster.cli('export')),
}

/** Also rolls out the current addresses. Until then, nodes keep their outdated configuration files. */
async function restartAll({ cluster, before }: StepContext): Promise<void> {
  for (const node of allNodes(before)) {
    await cluster.stop(node)
    cluster.configure(node)
    await cluster.start(node)
  }
}

function underLoad(procedure: Procedure): Procedure {
  return (context, args) => context.workload.during(context.before.keyspaces, () => procedure(context, args))
}

async function startAtNewAddress(cluster: Deployment, node: string): Promise<void> {
  await cluster.assignAddress(node)
  cluster.configure(node)
  await cluster.start(node)
}

/** A `dead` node is lost before the command. A `live` one is switched off as soon as the command returns. */
async function remove(
  cluster: Deployment,
  node: string,
  state: string | undefined,
  command: () => Promise<unknown>,
): Promise<void> {
  if (state === 'dead') await cluster.decommission(node, 'SIGKILL')
  await command()
  if (state === 'live') await cluster.decommission(node, 'SIGTERM')
}
