/** Builds the components that read and write actors. */

import { getHeapStatistics } from 'node:v8'
import type { Warn } from '@synod/cluster/config/warnings.ts'
import { oldLimitBytes, oldUsedBytes } from '@synod/cluster/node/capacity/heap-limit.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { newestClusterVersion, type Request } from '@synod/runtime/protocol'
import { type ApplicationBudget, applicationBudget } from '../data/budget/application-budget.ts'
import { ActorCalls } from '../data/calls/actor-calls.ts'
import { CallPacer } from '../data/calls/call-pacer.ts'
import { CallRunner, type CallRunnerPorts } from '../data/calls/call-runner.ts'
import { DropRecorder } from '../data/calls/dropped-runs.ts'
import { FenceGuard } from '../data/calls/fence-guard.ts'
import { FunctionStats } from '../data/calls/function-stats.ts'
import { FeedHost } from '../data/feeds/host.ts'
import { Barriers } from '../data/groups/barriers.ts'
import { type Group, Groups } from '../data/groups/groups.ts'
import { ReadPoints } from '../data/groups/read-points.ts'
import { RemoteClient } from '../data/groups/remote/client.ts'
import { time } from '../data/groups/remote/handlers.ts'
import type { QueryResponses } from '../data/groups/remote/protocol.ts'
import { type ResponderPorts, respond } from '../data/groups/remote/responder.ts'
import type { AnyQuery } from '../data/groups/remote/server.ts'
import { type OnceActor, onceActor } from '../data/idempotency/model/once.ts'
import { type IdempotencyLimits, idempotencyLimits } from '../data/idempotency/model/records.ts'
import { Retention } from '../data/idempotency/retention.ts'
import { Registry } from '../data/model/actors/registry.ts'
import type { SessionNode } from '../data/model/environment.ts'
import { Omissions } from '../data/queries/omissions.ts'
import { PageMemory } from '../data/queries/page-memory.ts'
import type { ListPorts } from '../data/queries/sources.ts'
import { SearchCache } from '../data/search/cache.ts'
import { SingleQueries } from '../data/snapshots/single-queries.ts'
import type { SourcePorts } from '../data/snapshots/source.ts'
import { Store } from '../data/store/store.ts'
import type { DropReport } from '../data/timers/model/timer-pass.ts'
import { ConstraintRecord } from '../data/transactions/constraint-record.ts'
import { uniqueLookup } from '../data/transactions/unique-lookup.ts'
import { Freshness } from '../data/watch/freshness.ts'
import { Subscriptions } from '../data/watch/watch.ts'
import { DefinitionCheck } from './definition-check.ts'
import { bindActor, defineRecordedIndexes, register } from './definitions.ts'
import { callStart } from './lifecycle.ts'
import type { ApplicationPorts, Upcalls } from './ports.ts'
import { onIndexFinding, runStartupCheck } from './startup-check.ts'

const defaultDeadlineMs = 10_000

export interface DataAccess
  extends SourcePorts,
    Pick<CallRunnerPorts, 'deadlineMs' | 'cluster' | 'spanAttributes' | 'pacer'> {
  readonly log: Log
  readonly warn: Warn
  readonly callLog: ApplicationPorts['log']
  readonly stats: FunctionStats | undefined
  readonly registry: Registry
  readonly feeds: FeedHost
  readonly budget: ApplicationBudget
  readonly drops: DropRecorder
  readonly points: ReadPoints['all']
  readonly listPorts: ListPorts
  readonly definitions: DefinitionCheck
  readonly constraints: ConstraintRecord
  readonly actorCalls: ActorCalls
  readonly calls: CallRunner
  readonly subscriptions: Subscriptions
  readonly searches: SearchCache
  readonly queries: SingleQueries
  readonly retention: Retention
  readonly once: OnceActor
  readonly begin: Upcalls['begin']
  /** Responds to the request of another process. */
  serve(name: string, query: AnyQuery, request: Request): void
  /** The clock of a group, for the handshake of a client. Undefined if this process does not know it. */
  clockOf(name: string): QueryResponses['time'] | undefined
}

export function wireData(ports: ApplicationPorts, upcalls: Upcalls): DataAccess {
  const { sessionNodes, environment, replicas, waits, access, capacityError, spanAttributes } = ports
  const { log: callLog, logger: log = () => undefined, clusterVersion = () => newestClusterVersion } = ports
  const { warn = (code, message) => log('warn', message, { code }), cluster = {} } = ports
  const { hasEnded } = upcalls
  const deadlineMs = ports.deadlineMs ?? defaultDeadlineMs
  const node = sessionNodes[0] as SessionNode
  const stats = ports.onFunctionCounts && new FunctionStats(environment, ports.onFunctionCounts)
  const pacer = new CallPacer(environment)
  const fence = new FenceGuard(node.fence, pacer)
  const registry = new Registry(actor => bindActor(actor, ports, upcalls.requireChecked))
  const feeds = new FeedHost({
    lists: upcalls.lists,
    registry,
    stats,
    isWorker: ports.worker ?? true,
    log,
    warn,
    caller: async () => ({ dueAt: await upcalls.begin() }),
    isLeaving: hasEnded,
    retry: (step, warn, ...rest) => runStartupCheck(step, warn, hasEnded, environment, ...rest),
  })
  register({ registry, feeds }, ports.actors, ports.runs)
  const budget = applicationBudget(ports.budget, capacityError)
  const limits = idempotencyLimits(ports.idempotency)

  const send = async (dropped: DropReport): Promise<object | undefined> => {
    const { remoteClient, all } = upcalls.lists().groups
    return remoteClient?.round(all[0], { type: 'work', types: [], limit: 0, dropped })
  }
  const drops = new DropRecorder({ log, environment, send: access && send })
  const barriers = new Barriers(node, environment)
  const responder: ResponderPorts = {
    barriers,
    onWorkerWanted: upcalls.onWorkerWanted,
    onWorkQuery: ports.process && upcalls.onWorkQuery,
    renew: upcalls.renew,
    drops,
    environment,
    actors: registry.actors,
    withRecordedIndexes: upcalls.withRecordedIndexes,
    retentionMs: limits.retentionMs,
    node,
    log,
  }
  const remote = new RemoteClient(sessionNodes, responder)
  const groups = new Groups(replicas, {
    environment,
    remoteClient: ports.isPartial ? remote : undefined,
    waits,
    clusterVersion,
    isActorType: type => registry.actors.has(type),
    clockReading: ports.clockReading,
  })
  const groupOf = replicas.length > 1 ? (row: string): Group => groups.of(row) : undefined
  const lacksLeader = (row: string): boolean => {
    const { isHere, replica } = groups.of(row)
    return isHere && !replica.hasLeader
  }
  const store = new Store(sessionNodes, environment, capacityError, groupOf, lacksLeader)
  const readPoints = new ReadPoints({ store, groups, members: remote })
  const omissions = new Omissions(log, environment)
  const pages = new PageMemory(environment)
  const lists = { store, groups, members: remote, barriers, readPoints, omissions, pages, clusterVersion }
  const definitions = new DefinitionCheck({
    lists,
    slicer: pacer.functions,
    registered: registry.actors,
    role: access === undefined ? 'member' : ports.isReadOnly ? 'reader' : 'client',
    log,
    warn,
  })

  const constraints = new ConstraintRecord(lists, () => defineRecordedIndexes(registry, constraints, groups))
  for (const { indexes } of groups.all)
    indexes.onFinding = (...found) => onIndexFinding({ constraints, environment, warn, hasEnded }, ...found)
  const actorCalls = new ActorCalls(store, groups, registry, drops, {
    lookUp: uniqueLookup(lists),
    beforeWrite: (draft, caller) => constraints.beforeWrite(draft, caller),
    obligationsOf: constraints.known.obligationsOf,
    recover: (...failed) => constraints.recover(...failed),
  })
  const admission = { pacer, fence, cluster, stats, spanAttributes, environment, deadlineMs }
  const calls = new CallRunner({
    ...admission,
    log: callLog,
    heap: { limitBytes: oldLimitBytes(), usedBytes: () => getHeapStatistics().used_heap_size, oldUsedBytes },
    begin: upcalls.begin,
    isInStep: upcalls.isInStep,
    renewLeasesIfBlocked: upcalls.renewLeasesIfBlocked,
  })

  const following = { groups, members: remote, environment, readPoints }
  const freshness = new Freshness({ ...following, log })
  const sources = { groups, store, remote, freshness, fence }
  const subscriptions = new Subscriptions({
    ...following,
    store,
    freshness,
    cluster,
    access,
    omissions,
    calls,
    stepEnd: upcalls.stepEnd,
  })
  const searches = new SearchCache(sources, lists, pacer.functions)
  const queries = new SingleQueries({
    reads: { ...sources, searches },
    lists,
    registry,
    cluster,
    slicer: pacer.functions,
  })
  const retention = new Retention({
    groups,
    get limits(): IdempotencyLimits {
      return ports.memberLimits?.() ?? limits
    },
    expireResult: upcalls.expireResult,
    log,
  })

  const types = { registry, feeds, definitions, constraints }
  const operations = { actorCalls, calls, subscriptions, searches, queries }
  return {
    ...admission,
    ...sources,
    ...types,
    ...operations,
    log,
    warn,
    callLog,
    budget,
    drops,
    retention,
    points: readPoints.all,
    listPorts: lists,
    once: onceActor(retention),
    begin: callStart(ports, { fence, groups, subscriptions, deadlineMs }),
    serve(name, query, request) {
      const group = groups.all.find(one => one.name === name)
      // The node is in the middle of a turn.
      if (group !== undefined) queueMicrotask(() => void respond(group, query, request, responder))
    },
    clockOf(name) {
      const group = groups.all.find(one => one.name === name)
      return group && time(group, responder)
    },
  }
}
