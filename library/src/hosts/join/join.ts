/** Makes a process of an application a member of its own cluster. */
import { realpathSync } from 'node:fs'
import { detached } from '@synod/cluster/client/tracing.ts'
import { loadTls } from '@synod/cluster/config/tls-material.ts'
import { writableFolder } from '@synod/cluster/process/failure.ts'
import { deferredApp, isBuilding } from '../../application/build-phase.ts'
import { checkRunTypes } from '../../application/run-types.ts'
import { explainBusyStore, lockFolder } from './join-folder.ts'
import { configOf, type JoinOptions } from './join-options.ts'
import { LaunchedMember } from './launched.ts'
import { type Joined, leaveOptionsOf, Member, operationFailed, Resources } from './member.ts'
import { claim, ownersOf } from './open-applications.ts'

/**
 * Starts a cluster member in this process. Calls wait for a majority of the members, up to their deadline, so
 * processes can start in any order.
 *
 * If this process has already joined with the same folder, as after a hot reload or in another bundle, `join` adds the
 * definitions to the running application and returns it, or throws `AlreadyJoined` if the settings differ.
 *
 * During `next build`, the member starts only when it is used, and runs no background work.
 *
 * Throws a `TypeError` for invalid options, and an `Error` if the data folder cannot be used. Throws
 * `IncompatibleDefinition` if an actor type does not fit its stored actors. With `members`, or a server that already listens, `join`
 * does not wait for that check, and `ready` rejects instead.
 *
 * @example
 * const app = await join({ actors: [Counter], data: 'data' })
 * await app.get(Counter, 'visits').add({ by: 1 })
 */
export function join(options: JoinOptions): Promise<Joined> {
  const open = (): Promise<Joined> => detached(() => openMember(options)).catch(operationFailed)
  return isBuilding() ? openOnFirstUse(open) : open()
}

/** [AP114] `next build` evaluates modules in several processes, which cannot all open the folder. */
async function openOnFirstUse(open: () => Promise<Joined>): Promise<Joined> {
  let opening: Promise<Joined> | undefined
  const member = (): Promise<Joined> => (opening ??= open())
  return {
    ...deferredApp(member),
    ready: Promise.resolve(),
    backup: async (file, options) => (await member()).backup(file, options),
    async leave(options) {
      const checked = leaveOptionsOf(options)
      await (await opening)?.leave(checked)
    },
  }
}

async function openMember(options: JoinOptions): Promise<Joined> {
  checkRunTypes('join', options)
  const launched = LaunchedMember.of(options)
  const config = configOf(options)
  writableFolder(config.data)
  const folder = realpathSync(config.data)
  for (let [owner] = ownersOf<Owner>(folder); owner !== undefined; [owner] = ownersOf<Owner>(folder)) {
    const app = await (await owner)?.rejoin(options)
    if (app !== undefined) return app
  }
  const started = Promise.withResolvers<Member | undefined>()
  const resources = new Resources()
  resources.add(claim<Owner>(folder, started.promise))
  try {
    await lockFolder(config.data, resources)
    // A process without `members` has no peers, and no address that its certificate must cover.
    const tls = config.tls && (await loadTls(config.tls, options.members && config.listen.host))
    const member = new Member(options, config, resources, tls)
    const app = await member.start(options, launched)
    started.resolve(member)
    return app
  } catch (error) {
    await resources.release().finally(() => started.resolve(undefined))
    throw explainBusyStore(error, config.data)
  }
}

/** Undefined if the member failed to start. It may belong to another copy of the package. */
type Owner = Promise<Pick<Member, 'rejoin'> | undefined>
