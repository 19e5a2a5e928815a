/** Connects an application to the admin routes and the metrics of its node. */

import { DefiniteError, IndefiniteError, Refused } from '@synod/cluster/client/errors.ts'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import type { StuckSaga } from '@synod/cluster/node/admin/admin.ts'
import {
  byUrgency,
  type ReplicaRuns,
  type RunDetails,
  type RunId,
  type SagaQuery,
  type SagaSummary,
  type SignalBody,
} from '@synod/cluster/node/admin/saga-messages.ts'
import { HttpProblem } from '@synod/cluster/node/gateway/problem.ts'
import type { ActorService } from '@synod/cluster/node/routes/actors.ts'
import type { Served } from '@synod/cluster/node/serve.ts'
import { codeOf } from '@synod/cluster/process/failure.ts'
import { sum } from '@synod/runtime/protocol'
import type { App } from '../../application/application.ts'
import { pendingConstraints } from '../../application/constraint-status.ts'
import type { Wiring } from '../../application/wiring.ts'
import { growthOfOperations } from '../../data/budget/commit-growth.ts'
import { KeyErased } from '../../data/erasure/model/errors.ts'
import type { Group } from '../../data/groups/groups.ts'
import { callMethod } from '../../data/inspection/call.ts'
import { findActors, listIndexes } from '../../data/inspection/find.ts'
import { rawWriteGuard } from '../../data/inspection/loss.ts'
import { countTypes, listActors, readActor } from '../../data/inspection/reads.ts'
import { searchRuns } from '../../data/inspection/run-search.ts'
import { type Actor, checkType } from '../../data/model/actors/definition.ts'
import { checkKey, keyspace, rowKey } from '../../data/model/actors/keys.ts'
import { Invalid } from '../../data/model/actors/schema.ts'
import type { Caller } from '../../data/model/environment.ts'
import { asJson, untag } from '../../data/model/values/tags.ts'
import { readStoredEntries } from '../../data/queries/entries.ts'
import type { OpenRun } from '../../data/replica/journal-index.ts'
import { tryRead } from '../../data/replica/try-read.ts'
import type { Saga } from '../../runs/journal/definition.ts'
import { SagaCommandRejected } from '../../runs/journal/errors.ts'
import { nounOf } from '../../runs/journal/journal.ts'
import { statusOf } from '../../runs/journal/status.ts'
import type { SignalOutcome } from '../../runs/journal/waits.ts'
import { type ControlPorts, runControl } from '../../runs/worker/control.ts'
import { countRuns, listRuns } from '../../runs/worker/run-list.ts'
import { sendSignal, sendSignalOnce } from '../../runs/worker/signals.ts'
import { applicationMetrics, type MetricPorts } from './metrics.ts'

interface AdminApp extends App {
  readonly wiring: MetricPorts & Pick<Wiring, keyof ControlPorts | 'calls' | 'once' | 'workers'>
}

export function attachAdmin(calls: Served['calls'], app: AdminApp): void {
  const { groups, remote, points, listPorts } = app.wiring
  const ports = { ...listPorts, remote, points }
  // The polls of a dashboard must not displace the application's own calls from the traces.
  const unrecorded = runControl(app.wiring, (_name, _key, call) => app.wiring.calls.unrecorded(call))
  const replicas = (query: SagaQuery, select = matching): ReplicaRuns[] =>
    groups.all
      .filter(({ isHere, journals }) => isHere && journals.isReady)
      .flatMap(group => tryRead(() => select(group, query)) ?? [])
  calls.attach({
    stuck(limit) {
      const found = replicas({ state: 'stuck', limit })
      return {
        sagas: found
          .flatMap(({ sagas }) => sagas)
          .sort(byUrgency)
          .slice(0, limit)
          .map(stuckSaga),
        count: sum(found.map(({ stuck }) => stuck)),
      }
    },
    waitingCallBytes: () => app.wiring.calls.waitingBytes,
    pendingConstraints: () => pendingConstraints(groups),
    metrics: () => tryRead(() => applicationMetrics(app.wiring)) ?? [],
    actors: actorService(app),
    rawWriteGuard,
    commitGrowth: operations =>
      growthOfOperations(operations, row => groups.of(row).changeStream.stored(row)?.row),
    sagas: {
      list: query => ({
        groups: groups.all.map(({ name }) => name),
        replicas: replicas(query, matchingWithKinds),
      }),
      status: id => forRun(id, 'read', () => readStatus(app, id)).then(withTags),
      execute: (command, body) =>
        forRun(body, 'write', () => {
          const { key, reason, force, from, steps } = body
          if (command === 'cancel') return app.sagas.cancel(body, key, reason, { force })
          if (command === 'skip') return app.sagas.skip(body, key, { steps })
          return command === 'restart' ? app.sagas.restart(body, key, { from }) : app.sagas.retry(body, key)
        }).then(withTags),
      arePaused: () => app.wiring.runPause.isActive,
      resumeAll: () => withHttpErrors('write', () => app.sagas.resumeAll()),
      delete: id => forRun(id, 'write', () => app.sagas.delete(id, id.key)),
      runs: query =>
        read(app, caller => {
          if (query.prefix !== undefined) return searchRuns(ports, query, caller)
          const isOpen = query.state === 'unfinished'
          const state = query.state === 'unfinished' ? undefined : query.state
          return listRuns({ ...ports, queues: app.wiring.queues }, { ...query, state }, caller, isOpen)
        }),
      counts: () => read(app, caller => countRuns(ports, caller)),
      workers: () => app.wiring.workers.list(app.wiring.store.environment.nowMs()),
      history: ({ after, limit, ...id }) =>
        forRun(id, 'read', () => unrecorded.history(id, id.key, { after, limit })).then(withTags),
      queues: {
        list: () => withHttpErrors('read', () => unrecorded.queues()),
        pause: name => withHttpErrors('write', () => app.queues.pause(name)),
        resume: name => withHttpErrors('write', () => app.queues.resume(name)),
        setLimits: (name, limits) => withHttpErrors('write', () => app.queues.setLimits(name, limits)),
        drain: name => withHttpErrors('write', () => inBatches('drain', app.queues.drain(name))),
        purge: ({ name, ...options }) =>
          withHttpErrors('write', () => inBatches('purge', app.queues.purge(name, options))),
      },
      signal: body => forRun(body, 'write', () => signal(app, body)),
    },
  })
}

function read<Result>(app: AdminApp, call: (caller: Caller) => Promise<Result>): Promise<Result> {
  return withHttpErrors('read', () => app.wiring.calls.unrecorded(call))
}

async function readStatus({ wiring }: AdminApp, id: RunId): Promise<RunDetails | undefined> {
  const journal = await wiring.calls.unrecorded(() => wiring.journals.readWithArgs(id))
  return (
    journal && { ...statusOf(id.type, id.key, journal), ...(nounOf(journal) === 'job' && { isJob: true }) }
  )
}

/** These commands have many transactions, so the definite failure of one does not mean that nothing has changed. */
function inBatches<Result>(command: 'drain' | 'purge', result: Promise<Result>): Promise<Result> {
  return result.catch((error: unknown) => {
    if (error instanceof SagaCommandRejected || !(error instanceof DefiniteError)) throw error
    throw new HttpProblem(
      `the ${command} stopped at a failed request (${error.message})`,
      504,
      'outcome-unknown',
    )
  })
}

/** Responses are JSON, so they show dates and bigints in their stored form. */
function withTags<Body>(body: Body): Body {
  return asJson(body) as Body
}

function actorService(app: AdminApp): ActorService {
  const { listPorts: ports, registry } = app.wiring
  const definitionOf = (type: string): Actor => {
    const actor = registry.actors.get(type)
    if (actor !== undefined) return actor
    const types = [...registry.actors.keys()]
    const hint = types.length === 0 ? '' : ` (${suggestion(type, types)})`
    throw new HttpProblem(`the member has no code for the actor type ${type}${hint}`, 404, 'not-found')
  }
  return {
    keyspace,
    types: () => read(app, caller => countTypes(ports, caller)),
    list: query => read(app, caller => listActors(ports, query, caller)),
    async get(name) {
      const actor = await read(app, caller => readActor(ports, name, caller))
      if (actor !== undefined) return actor
      const detail = `${name.type} ${name.key} is not stored: the actor has its initial state, or the type or key is misspelled`
      throw new HttpProblem(detail, 404, 'not-found')
    },
    indexes: async type => (registry.runTypes.has(type) ? { indexes: [] } : listIndexes(definitionOf(type))),
    find: query => read(app, caller => findActors(ports, definitionOf(query.type), query, caller)),
    entries: ({ type, key, collection: field, after, ...options }) =>
      read(app, async caller => {
        checkType(type)
        checkKey(type, key)
        const start = after !== undefined && /^\d+$/.test(after) ? Number(after) : after
        return readStoredEntries(
          ports.store,
          { type, key, field },
          { ...options, after: start },
          caller,
        ).then(withTags)
      }),
    call: async (call, idempotencyKey) => callMethod(app, definitionOf(call.type), call, idempotencyKey),
  }
}

/** The run continues on whichever worker claims it, so this member does not need the code. */
async function signal(app: AdminApp, body: SignalBody): Promise<SignalOutcome> {
  const { type, key, name, id } = body
  const value = body.tagged ? untag(body.value, 'the value') : body.value
  const { registry, journals: store, once } = app.wiring
  const runType =
    registry.runTypes.get(type) ??
    (await withHttpErrors('read', () => definitionFromJournal(app, { type, key })))
  return app.transaction(async tx => {
    const target = { tx, store, runType, key }
    const { outcome } = await (runType.workflow === undefined
      ? sendSignal(target, name, value)
      : sendSignalOnce(target, once, name, value, id === undefined ? {} : { id }))
    return outcome
  })
}

/** Enough to send a signal. The journal matches it to a step of a saga, but has no schemas of a workflow. */
async function definitionFromJournal(app: App, { type, key }: RunId): Promise<Saga> {
  const status = await app.sagas.status({ type }, key)
  if (status === undefined) throw new SagaCommandRejected(`the key of run ${type} ${key} has expired`)
  const run = (): Promise<never> => Promise.reject(new Error(`this member has no code for workflow ${type}`))
  return {
    type,
    steps: {},
    specs: [],
    ...(status.workflow && { workflow: { version: status.workflow.version, run } }),
  }
}

/** A kind costs one more read, which the periodic health check does not need. */
function matchingWithKinds(group: Group, query: SagaQuery): ReplicaRuns {
  const found = matching(group, query)
  const withKind = (run: SagaSummary): SagaSummary => {
    const journal = group.journals.current(rowKey(run.type, run.key))
    return journal === undefined ? run : { ...run, kind: nounOf(journal) }
  }
  return { ...found, sagas: found.sagas.map(withKind) }
}

/** [SG30] Merges the classes that match, each of which is ordered by urgency. */
function matching(
  { name, replica, changeStream, journals, now }: Group,
  { type, state, limit }: SagaQuery,
): ReplicaRuns {
  const nowMs = now().earliestMs
  const classes = journals
    .classes()
    .filter(
      one => (type ?? one.type) === one.type && (state === 'stuck' || (state ?? one.state) === one.state),
    )
    .map(one => ({ ...one, stuck: journals.stuckCount(one, nowMs) }))
  const heads: { readonly saga: OpenRun; readonly rest: Iterator<OpenRun> }[] = []
  const pull = (rest: Iterator<OpenRun>): void => {
    const { done, value: saga } = rest.next()
    if (done !== true && (state !== 'stuck' || saga.isStuck)) heads.unshift({ saga, rest })
  }
  for (const one of classes.toReversed())
    if (state !== 'stuck' || one.stuck > 0) pull(journals.runsOf(one, nowMs))
  const sagas: OpenRun[] = []
  while (sagas.length < limit) {
    const next = heads.sort((one, other) => byUrgency(one.saga, other.saga)).shift()
    if (next === undefined) break
    sagas.push(next.saga)
    pull(next.rest)
  }
  const stuck = sum(classes.map(one => one.stuck))
  return {
    group: name,
    isLeader: replica.leads,
    position: changeStream.point,
    sagas,
    total: state === 'stuck' ? stuck : sum(classes.map(({ count }) => count)),
    parked: sum(classes.map(one => (one.state === 'parked' ? one.count : 0))),
    stuck,
  }
}

function stuckSaga({ type, key, state, phase, waitingFor, stalledMs }: SagaSummary): StuckSaga {
  return { saga: `${type} ${key}`, why: waitingFor, forMs: stalledMs, isParked: state === 'parked', phase }
}

async function forRun<Result>(
  { type, key }: RunId,
  access: 'read' | 'write',
  call: () => Promise<Result>,
): Promise<Result> {
  try {
    checkType(type)
    checkKey(type, key)
  } catch (error) {
    throw error instanceof TypeError ? new HttpProblem(`invalid run type or key: ${error.message}`) : error
  }
  return withHttpErrors(access, call)
}

async function withHttpErrors<Result>(
  access: 'read' | 'write',
  call: () => Promise<Result>,
): Promise<Result> {
  try {
    return await call()
  } catch (error) {
    if (error instanceof Invalid || ['SYNOD_USAGE', 'SYNOD_OUT_OF_RANGE'].includes(codeOf(error)))
      throw new HttpProblem((error as Error).message)
    if (error instanceof Refused && error.reason === 'tooLarge')
      throw new HttpProblem(error.message, 413, 'too-large')
    if (error instanceof SagaCommandRejected || error instanceof KeyErased)
      throw new HttpProblem(error.message, 409, 'refused')
    if (error instanceof IndefiniteError && access === 'write') {
      throw new HttpProblem(error.message, 504, 'outcome-unknown')
    }
    if (error instanceof DefiniteError || error instanceof IndefiniteError)
      throw new HttpProblem(error.message, 503, 'unavailable')
    throw error
  }
}
