/** Connects an application to the admin routes and the metrics of its node. */
import { DefiniteError, IndefiniteError } from '../client/errors.ts'
import type { StuckSaga } from '../node/admin/admin.ts'
import { byUrgency, type ReplicaSagas, type SagaId, type SagaQuery } from '../node/admin/saga-messages.ts'
import { BadInput } from '../node/edge/problem.ts'
import type { Served } from '../node/serve.ts'
import { checkType } from './actors/definition.ts'
import { checkKey } from './actors/keys.ts'
import type { Application } from './application.ts'
import type { Groups } from './groups/groups.ts'
import { applicationMetrics } from './metrics.ts'
import { SagaCommandRejected } from './sagas/errors.ts'
import type { JournalIndex, OpenSaga } from './sagas/journal-index.ts'

interface ReplicaScan extends Pick<ReplicaSagas, 'group' | 'isLeader' | 'position'> {
  readonly journals: JournalIndex
  /** Without the waiting ones. The most urgent first. */
  readonly sagas: readonly OpenSaga[]
}

const maxScanReuseMs = 10_000
/** A large scan is reused for this multiple of its duration. */
const scanReuseFactor = 20
const minSagasForReuse = 1_000

export function attachAdmin(calls: Served['calls'], app: Application): void {
  const { groups } = app.monitored
  const scan = scanner(groups)
  const active = (): OpenSaga[] => scan().flatMap(({ sagas }) => sagas)
  calls.attach({
    stuck: () =>
      active()
        .filter(({ isStuck }) => isStuck)
        .sort(byUrgency)
        .map(stuckSaga),
    metrics: () => applicationMetrics(app.monitored, active()),
    sagas: {
      list: query => ({
        groups: groups.all.map(({ name }) => name),
        replicas: scan().map(replica => matching(replica, query)),
      }),
      status: id => withHttpErrors(id, 'read', () => app.sagas.status(id, id.key)),
      execute: (command, body) =>
        withHttpErrors(body, 'write', () => app.sagas[command](body, body.key, body.reason)),
    },
  })
}

/** A scan decodes every active journal. Large ones are reused, so that monitoring does not starve the application. */
function scanner(groups: Groups): () => readonly ReplicaScan[] {
  let last: readonly ReplicaScan[] = []
  let reuseUntilMs = 0
  return () => {
    const startMs = performance.now()
    if (startMs < reuseUntilMs) return last
    last = groups.all
      .filter(({ isHere }) => isHere)
      .map(({ name, replica, feed, journals, now }) => ({
        group: name,
        isLeader: replica.leads,
        position: feed.point,
        journals,
        sagas: [...journals.active(now().earliestMs)].sort(byUrgency),
      }))
    const endMs = performance.now()
    if (last.reduce((sum, { sagas }) => sum + sagas.length, 0) >= minSagasForReuse) {
      reuseUntilMs = endMs + Math.min(maxScanReuseMs, (endMs - startMs) * scanReuseFactor)
    }
    return last
  }
}

function matching({ journals, ...replica }: ReplicaScan, { type, state, limit }: SagaQuery): ReplicaSagas {
  const matches = replica.sagas
    .filter(saga => type === undefined || saga.type === type)
    .filter(saga => state === undefined || (state === 'stuck' ? saga.isStuck : saga.state === state))
  const sagas = matches.slice(0, limit)
  const includesWaiting = state === undefined || state === 'waiting'
  // A reused scan may list a saga that has begun to wait since.
  const listed = new Set(sagas.map(saga => `${saga.type} ${saga.key}`))
  for (const saga of includesWaiting ? journals.waiting(type) : []) {
    if (sagas.length === limit) break
    if (!listed.has(`${saga.type} ${saga.key}`)) sagas.push(saga)
  }
  return {
    ...replica,
    sagas,
    total: matches.length + (includesWaiting ? journals.waitingCount(type) : 0),
    parked: matches.filter(saga => saga.state === 'parked').length,
    stuck: matches.filter(saga => saga.isStuck).length,
  }
}

function stuckSaga({ type, key, state, waitingFor, stalledMs }: OpenSaga): StuckSaga {
  return { saga: `${type} ${key}`, why: waitingFor, forMs: stalledMs, isParked: state === 'parked' }
}

async function withHttpErrors<Result>(
  { type, key }: SagaId,
  access: 'read' | 'write',
  call: () => Promise<Result>,
): Promise<Result> {
  try {
    checkType(type)
    checkKey(type, key)
  } catch (error) {
    throw error instanceof TypeError ? new BadInput(`invalid saga type or key: ${error.message}`) : error
  }
  try {
    return await call()
  } catch (error) {
    if (error instanceof SagaCommandRejected) throw new BadInput(error.message, 409, 'refused')
    if (error instanceof IndefiniteError && access === 'write') {
      throw new BadInput(error.message, 504, 'outcome-unknown')
    }
    if (error instanceof DefiniteError || error instanceof IndefiniteError)
      throw new BadInput(error.message, 503, 'unavailable')
    throw error
  }
}
