/** Starts the runtime's node with the actors of this cluster, and what watches them. */
import type { Server } from 'node:http'
import {
  type ChangeListener,
  type GroupConfig,
  type LeaderElected,
  laterActors,
  machinesWithListener,
  nodeActors,
  type ShardMap,
  withPositionListener,
} from '@synod/actors'
import {
  alignedInterval,
  type DiskStorage,
  HeldNode,
  monotonicMs,
  type NodeOptions,
  oldestClusterVersion,
  type RunningNode,
  startNode,
} from '@synod/runtime/host'
import { address, errorMessage, nodeId, type Placement } from '@synod/runtime/protocol'
import { agreementOf } from '../config/agreement.ts'
import type { Member, NodeConfig } from '../config/config.ts'
import type { RestoredTimeline } from '../config/history.ts'
import { servedRegisters } from '../config/scenario-keyspace.ts'
import { readLayout, storeFacts } from '../config/stored-layout.ts'
import { exitCode, Failure, failureFrom } from '../process/failure.ts'
import { parent } from '../process/parent.ts'
import { convertData } from '../upgrade/node/convert-data.ts'
import { raiseFolder } from '../upgrade/node/older-folder.ts'
import { UpgradeGate } from '../upgrade/node/upgrade-gate.ts'
import { firstFaults } from './admin/faults.ts'
import { Bootstrap } from './bootstrap.ts'
import { oldLimitBytes } from './capacity/heap-limit.ts'
import { CapacityMonitor } from './capacity/monitor.ts'
import { ClusterVersion } from './cluster-version/cluster-version.ts'
import { Fence } from './fence.ts'
import { type GossipSubscriber, pollPeers, startGossip } from './gossip/gossip.ts'
import { gossipResponder } from './gossip/responder.ts'
import type { Log } from './logging/log.ts'
import { Discovery, discoveryIntervalMs } from './members/discovery.ts'
import { MapCache } from './members/map-cache.ts'
import { recordAddress } from './members/nodes.ts'
import { awaitedReadReplicas, firstWitnesses } from './members/witnesses.ts'
import { MembershipFences } from './membership-fences.ts'
import { awaitedPeerWithData, openStore } from './orphaned-state.ts'
import { PurgeService } from './purge/purge-service.ts'
import { LocalLeaders, readLeaders } from './socket/leaders.ts'
import type { Records } from './start-recording.ts'
import { watchLinks } from './status/link-watch.ts'
import { type WatchOptions, watch } from './status/observer.ts'

/** `openStorage`: a test can replace the disk with one that is slow, full or forgetful. */
export type ActorParts = Pick<
  NodeOptions,
  'openStorage' | 'begin' | 'port' | 'tlsAgent' | 'faults' | 'onCrash'
> & {
  /** Who gets the changes of all values that this node's replica of a group applies. */
  readonly changes?: ((group: string) => ChangeListener | undefined) | undefined
  /** Called when the position of a replica changes. */
  readonly onPosition?: Parameters<typeof withPositionListener>[1] | undefined
  /** Further actors of the node. */
  readonly beside?: readonly Placement[] | undefined
  /** [LV2] Confirms an upgrade in advance. */
  readonly finalizeUpgrade?: boolean | undefined
  /** [ME19] Whether a launcher rewrites the configuration at each start. */
  readonly hasLauncher?: boolean
  readonly hopeless?: WatchOptions['hopeless']
}

export interface ActorPorts {
  readonly server: Server
  readonly log: Log
  readonly onFatal: NodeOptions['onFatal']
}

export interface StartedActors {
  readonly running: RunningNode
  readonly records: Records
  /** With which the cluster began. */
  readonly map: ShardMap
  readonly present: MapCache
  unconfirmedMap(): ShardMap | undefined
  readonly discovery: Pick<Discovery, 'laterOf'>
  /** The replica sets that the node serves. */
  readonly registers: ShardMap['registers']
  readonly clusterVersion: ClusterVersion
  readonly capacity: CapacityMonitor
  readonly leaders: LocalLeaders
  readonly fence: Fence
  /** Tells the owner of the process that it must exit. */
  readonly onFatal: NodeOptions['onFatal']
  readonly purge: PurgeService
  readonly membership: MembershipFences
  /** Undefined if the cluster was never restored. Known once the node takes part. */
  timeline(): RestoredTimeline | undefined
  stop(): Promise<void>
}

const finalizeReminder =
  'the upgrade is not finalized, so new features are disabled; to finalize it (this disables rollback): synod upgrade --confirm, or the option finalizeUpgrade of join'

/** Throws `Failure` if the store is damaged or belongs to another node. */
export async function startActors(
  config: NodeConfig,
  records: Records,
  { server, log, onFatal }: ActorPorts,
  { changes, onPosition, beside = [], hopeless, finalizeUpgrade, hasLauncher, ...parts }: ActorParts,
): Promise<StartedActors> {
  const { data, events, metrics, recording } = records
  const { folder, isNew, older, map } = data
  const node = nodeId(config.node)
  const fence = new Fence(log)
  const first = config.members.map(({ id }) => nodeId(id))
  const known = map.present ?? map
  const present = new MapCache(config, known, latest => storeFacts(folder, { present: latest }), log)
  const self = present.configured().find(({ id }) => id === node) as Member
  const members = () => present.ids()
  const registers = servedRegisters(map, config)
  const clusterVersion: ClusterVersion = new ClusterVersion({
    node,
    members,
    areConfirmed: () => present.isConfirmed,
    proposedId: readLayout(folder)?.proposedId,
    // [LV17] An older folder has that version by the time the node starts.
    written: older === undefined ? map.written : oldestClusterVersion,
    olderStatus: () => gate.status(),
    identity: map.id === undefined ? undefined : { id: map.id, ...(map.isNamed && { isNamed: true }) },
    map: () => present.storedEpoch,
    save: facts => storeFacts(folder, facts),
    finalizesUpgrade: finalizeUpgrade === true,
    remind: () => log('warn', finalizeReminder, {}),
    onFinalized: () => log('info', 'the upgrade is finalized: rollback is no longer possible', {}),
    nowMs: monotonicMs,
  })
  const peers = () => members().filter(id => id !== node)
  const gate: UpgradeGate = new UpgradeGate({
    older,
    peers,
    version: clusterVersion,
    nowMs: monotonicMs,
    log,
  })
  const onThisMachine = nodesBeside(self, present)
  const groups = () => Object.values(present.now.groups)
  let storage: DiskStorage | undefined
  const capacity: CapacityMonitor = new CapacityMonitor({
    node,
    folder,
    onThisMachine,
    stateSpace: () => storage?.stateSpace(),
    members,
    groups,
    isReadReplica: () => present.isReadReplica,
    isQuorumKeyspace: keyspace => registers !== undefined && Object.hasOwn(registers, keyspace),
    pollPeers: () => pollPeers(running, members(), [capacity]),
    log,
    events,
  })
  const purge = new PurgeService({
    folder,
    recordings: recording.recordings,
    log,
    groups: () => Object.keys(present.now.groups),
    hosts: group => present.isReadReplica || present.now.groups[group]?.members.includes(node) === true,
    storage: () => storage,
  })
  const report = () => ({
    ...capacity.report(),
    level: clusterVersion.report(),
    ...purge.report(),
    ...(data.prefix?.logCheck && { backupCheck: data.prefix.logCheck.report() }),
  })
  const backupChecks: GossipSubscriber = {
    tick: () => undefined,
    onReport: (peer, { backupCheck }) => data.prefix?.logCheck?.onReport(peer, backupCheck),
  }
  const gossip = { type: gossipResponder, name: 'main', config: report }
  const bootstrap = new Bootstrap(config, data, clusterVersion, log, hopeless)
  const agreement = agreementOf(node, first, map, bootstrap, gate, () =>
    discovery.clusterId?.isNamed ? discovery.clusterId.id : undefined,
  )
  const membership = new MembershipFences(config, {
    isNew,
    begin: parts.begin === true,
    hasLauncher: hasLauncher === true,
    present,
    identity: clusterVersion.clusterId,
    restoredPoint: () => bootstrap.restoredPoint(storage),
    fence,
    log,
  })
  const discovery: Discovery = new Discovery({
    secondCluster: membership.secondCluster,
    self,
    later: hasLauncher ? undefined : (config.later ?? []).map(({ id }) => id),
    present,
    agreement,
    clusterId: () => clusterVersion.report().identity,
    recordAddress: member => recordAddress(member, { node: running, map: () => present.now, first }),
    onDuplicate: message => void stop().then(() => onFatal(new Failure(message, exitCode.usage)), onFatal),
    log,
  })
  const machine = (group: GroupConfig) => {
    const listener = changes?.(group.group)
    return listener && machinesWithListener(map, listener)(group)
  }
  // An application reads its own replica, so that must not lag.
  const tuning = { collectMs, slowsWhenIdle: true, ...(changes === undefined && lagging) }
  const hosted = { node, map, present: present.now, registers, machine, tuning }
  const actors: Placement[] = nodeActors(hosted)
  const leaders = new LocalLeaders(node)
  const observe = (placement: Placement): Placement =>
    leaders.observe(onPosition ? withPositionListener(placement, onPosition) : placement)
  let hasFailed = false
  const activate = laterActors(hosted)
  const options: NodeOptions = {
    cluster: config.cluster,
    node,
    folder,
    secret: config.secret,
    acceptedSecret: config.acceptedSecret,
    agreement,
    members: firstWitnesses(config, present.nodes(), present.now),
    initialize: store =>
      gate.whyNotJoin() ??
      awaitedReadReplicas(config, present.now, store.counted) ??
      bootstrap.initialize(store) ??
      awaitedPeerWithData(folder, store),
    openStorage: () => {
      storage = openStore(config, log, { state: { heapBytes: oldLimitBytes(), budget: capacity.budget } })
      return storage
    },
    async prepare(opened) {
      if (storage !== undefined) await convertData(storage, data, log)
      raiseFolder(folder, opened, older)
    },
    whyNotStart: lists => membership.replacedDisk.whyNotStart(lists),
    asked: () => present.witnessLists,
    // [ME12] A node with an empty disk learns the current map only after it has started.
    get groups() {
      return groups().map(group => group.members)
    },
    onExchange: request => discovery.respond(request),
    server,
    actors: [...actors.map(observe), ...beside, gossip, recording.placement],
    activate: (id, first) => {
      const placement = activate(id, first)
      return placement && observe(placement)
    },
    observer: watch({ node, events, metrics, log, hopeless, onFailure: leaders.onChange }),
    recorder: recording.recordings.recorder,
    faults: config.faults ? firstFaults(process.env, monotonicMs()) : undefined,
    onCrash: ({ id }) => parent.tell({ type: 'crashes', fault: id }),
    limits: { kernel: kernelLimits(config) },
    log,
    onFatal: error => {
      hasFailed = true
      events.add(Date.now(), node, 'fails', { why: errorMessage(error).slice(0, 300) })
      onFatal(error)
    },
    ...parts,
  }
  const start = async (given: NodeOptions): Promise<RunningNode> => {
    const started = await startNode(given).catch((error: unknown) => {
      capacity.stop()
      // The error itself says what to change, for example for a damaged store or one of another node.
      throw error instanceof Error ? failureFrom(error) : error
    })
    clusterVersion.start(started)
    return started
  }
  const running: RunningNode =
    gate.whyWait() === undefined
      ? await start(options)
      : new HeldNode(options, { reason: () => gate.whyWait(), start })
  bootstrap.complete(running).catch(onFatal)
  present.begin(running)
  recording.begin(running)
  followLeaders(running, leaders)
  void discovery.begin(running)
  const discoveryTimer = alignedInterval(() => {
    membership.tick()
    void discovery.tick()
  }, discoveryIntervalMs)
  const endWatch = watchLinks(() => running.links(), log)
  let stopGossip: (() => void) | undefined
  void running.whenReady.then(() => {
    stopGossip = startGossip(running, members, [capacity, clusterVersion, purge, backupChecks])
  })
  const stop = async () => {
    endWatch()
    leaders.stop()
    discoveryTimer.stop()
    discovery.stop()
    present.stop()
    stopGossip?.()
    capacity.stop()
    await running.stop()
    // A node that has failed leaves its store open, which locks the folder.
    if (hasFailed) storage?.close()
  }
  return {
    running,
    timeline: () => bootstrap.timeline(),
    records,
    map,
    present,
    // The first members of a new cluster have missed no change.
    unconfirmedMap: () => (isNew && running.identity?.amnesiac !== true ? undefined : present.unconfirmed),
    discovery,
    registers,
    clusterVersion,
    capacity,
    leaders,
    fence,
    onFatal,
    purge,
    membership,
    stop,
  }
}

/** [EX41] A frozen leader never responds, so the session learns of its successor from the local replicas. */
function followLeaders(running: RunningNode, leaders: LocalLeaders): void {
  const session = address(running.node, 'session', 'main')
  leaders.subscribe((_report, elected) => {
    for (const [group, { leader }] of elected)
      running.tell(session, { type: 'leaderElected', group, leader } satisfies LeaderElected)
  })
  leaders.start(() => readLeaders(running.kernel))
}

/** How many members are on this node's machine, by their addresses. */
function nodesBeside(self: Member, present: MapCache): number {
  return (
    1 +
    present.nodes().filter(({ id, host, hasLeft }) => id !== self.id && host === self.host && !hasLeft).length
  )
}

function kernelLimits({ limits: { mailbox, requests, turnEvents, turnMs } }: NodeConfig) {
  return { mailbox, requests, turnEvents, turnMs }
}

/** [PX31, PX32] A follower lags anyway: it learns with the next heartbeat that the last slot is chosen. */
const lagging = { lagMs: 20, spareMs: 5 }
/** [PX64] The longest time for which a busy leader collects commands for its next slot. */
const collectMs = 20
