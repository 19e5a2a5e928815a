/** Puts a node together: its data, its recording, its actors, and its routes. Each step needs the result of the one before. */
import type { ShardMap } from '@synod/actors'
import type { RunningNode } from '@synod/runtime/host'
import type { Restore } from '../backup/restore.ts'
import type { Member, NodeConfig } from '../config/config.ts'
import { urlOfMember } from '../config/endpoint.ts'
import { groupStatuses } from './admin/admin.ts'
import type { CapacityMonitor } from './capacity/monitor.ts'
import type { Fence } from './fence.ts'
import { meshPath, type NodeServer } from './http/server.ts'
import { announce, type Membership } from './members/announce.ts'
import { type OpenData, openData } from './open-data.ts'
import { isDrill } from './open-prefix.ts'
import { checkOrphanedState } from './orphaned-state.ts'
import { type Logs, type Served, serve } from './serve.ts'
import { clientPath } from './socket/client-socket.ts'
import { type ActorParts, type StartedActors, startActors } from './start-actors.ts'
import { createBackupFolder } from './start-backups.ts'
import { startRecording } from './start-recording.ts'
import { resourceSampler } from './status/resources.ts'
import { TokenService } from './tokens/token-service.ts'

export interface HostedNode extends Pick<Served, 'calls' | 'backups' | 'part' | 'hasHeardLeader'> {
  readonly running: RunningNode
  readonly fence: Fence
  /** Stores the last restore point of a shutdown. `why` is as for `stop`. */
  flushBackups(why: string): Promise<void>
  /** Undefined if the cluster was never restored. */
  readonly timeline: StartedActors['timeline']
  /** A member that was started without the option learns it from its peers. */
  readonly isDrill: () => boolean
  /** The latest that this node knows. */
  readonly map: () => ShardMap
  readonly capacityError: CapacityMonitor['capacityError']
  readonly budget: CapacityMonitor['budget']
  /** Resolves when the node takes part. */
  readonly whenReady: Promise<void>
  /** [ME23] Resolves if the cluster rejects the node's data folder. */
  readonly whenRejected: Promise<void>
  /**
   * Resolves when every group of this node has a leader, or when the time is up because a majority of some group is
   * away.
   */
  whenLed(withinMs: number): Promise<void>
  /** `why` is for the story of the cluster. */
  stop(why: string): Promise<void>
}

export type Parts = ActorParts & {
  /** The backup with which a new cluster begins, the same one for each member. Later starts ignore it. */
  readonly restore?: Restore | undefined
  /** Whether nodes can have joined that the configuration does not list. The launcher always lists them. */
  readonly mayHaveUnlistedPeers?: boolean | undefined
}

export async function startHost(
  config: NodeConfig,
  door: NodeServer,
  logs: Logs,
  onFatal: (error: unknown) => void,
  { restore, mayHaveUnlistedPeers, ...parts }: Parts = {},
): Promise<HostedNode> {
  await createBackupFolder(config, logs.log)
  const { log } = logs
  checkOrphanedState(config, restore !== undefined, log)
  const data = await openData(
    config,
    log,
    restore && { ...restore, changes: parts.changes },
    mayHaveUnlistedPeers,
  )
  return startOnData(config, data, door, logs, onFatal, parts).catch(async (error: unknown) => {
    await data.prefix?.abandon()
    throw error
  })
}

async function startOnData(
  config: NodeConfig,
  data: OpenData,
  door: NodeServer,
  logs: Logs,
  onFatal: (error: unknown) => void,
  parts: ActorParts,
): Promise<HostedNode> {
  const { log } = logs
  const { server } = door
  door.upgrades.add(meshPath).add(clientPath)
  const records = startRecording(config, data, server)
  const tlsAgent = door.tls?.agent
  const tokens = new TokenService(door.access.tokens, data, log)
  const beside = [...(parts.beside ?? []), tokens.placement]
  const actors = await startActors(
    config,
    records,
    { server, log, onFatal },
    { ...parts, beside, tlsAgent },
  ).catch((error: unknown) => {
    // Without a flush, because the folder may belong to a running node.
    records.recording.recordings.close()
    data.discardRestore()
    throw error
  })
  tokens.start(actors)
  const ended = new AbortController()
  const joins = config.later?.find(({ id }) => id === config.node)
  // Also one that they know: they may have forgotten it while it was away, or look for it at an earlier address.
  if (joins !== undefined) {
    const self = {
      ...joins,
      clusterId: actors.clusterVersion.clusterId.current?.id,
      isDrill: data.isNew && data.isDrill,
    }
    void announce(
      { ...config, tlsAgent },
      self,
      log,
      ended.signal,
      parts.hopeless,
      membershipOf(joins, actors),
    )
  }
  const { calls, backups, flushBackups, part, hasHeardLeader, isReady, stop } = serve(
    config,
    actors,
    door,
    logs,
    tokens,
  )
  const { running, capacity } = actors
  records.eventLog.recordResources(
    resourceSampler(() => ({
      dataBytes: running.space().usedBytes + (capacity.status().disk.state?.usedBytes ?? 0),
      freeBytes: capacity.status().disk.freeBytes,
    })),
  )
  const map = () => actors.present.now
  let hasNotedStop = false
  // The note must precede the end of the links, or the event log reports them as failures.
  const noteStop = (why: string): void => {
    if (!hasNotedStop) running.note('stops', { why })
    hasNotedStop = true
  }
  return {
    running,
    map,
    fence: actors.fence,
    timeline: () => actors.timeline(),
    isDrill: () => data.isDrill || isDrill(config, actors.timeline()),
    calls,
    part,
    capacityError: capacity.capacityError,
    budget: capacity.budget,
    backups,
    flushBackups: why => flushBackups(() => noteStop(why)),
    whenReady: running.whenReady,
    whenRejected: actors.membership.replacedDisk.whenRejected,
    hasHeardLeader,
    whenLed: withinMs => whenLed(running, map, isReady, withinMs),
    async stop(why) {
      ended.abort()
      noteStop(why)
      tokens.stop()
      stop()
      await actors.stop()
      records.stop()
      data.discardRestore()
    },
  }
}

function membershipOf(self: Member, { present, running }: StartedActors): Membership {
  const listedUrl = (): string | undefined => {
    const at = present.now.nodes?.[running.node]?.at
    return at && urlOfMember(at)
  }
  return {
    peers: () => present.nodes().filter(({ hasLeft }) => !hasLeft),
    isRunning: () => running.ready() && listedUrl() !== undefined,
    isConfirmed: () => present.isConfirmed && listedUrl() === urlOfMember(self),
  }
}

const lookAgainMs = 20

async function whenLed(
  node: RunningNode,
  map: () => ShardMap,
  isReady: () => boolean,
  withinMs: number,
): Promise<void> {
  const deadline = performance.now() + withinMs
  while (performance.now() < deadline) {
    const statuses = await groupStatuses({ node, map })
    if (isReady() && statuses.every(status => 'leader' in status && status.leader !== null)) return
    await new Promise(resolve => setTimeout(resolve, lookAgainMs))
  }
}
