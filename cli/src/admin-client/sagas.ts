/** Lists and controls the sagas of an application, for the command line and the dashboard. */
import {
  byUrgency,
  type HistoryPage,
  type HistoryQuery,
  type NodeSagas,
  type QueueCommandBody,
  type QueueCommandName,
  type ReplicaRuns,
  type RunCommandBody,
  type RunCommandName,
  type RunCounts,
  type RunDetails,
  type RunId,
  type RunList,
  type RunMatches,
  type RunQuery,
  type RunSummary,
  type SagaQuery,
  type SignalBody,
  type SignalResult,
} from '@synod/cluster/node/admin/saga-messages.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { answerWithinMs } from './ask-nodes.ts'
import { answerOf, type FoundCluster, type NodeAt, request } from './find-cluster.ts'

export interface SagaList extends RunMatches {
  /** False if a group is missing or may be out of date. Compare `total` to see whether the limit was reached. */
  readonly isComplete: boolean
  /** Why the list is not complete. */
  readonly warnings: readonly string[]
}

/** The command may or may not have taken effect. */
export const outcomeUnknownExitCode = 3

/** The node cannot serve a request that another node may. */
interface NodeProblem {
  readonly problem: string
}

export const operationTimeoutMs = 30_000
const concurrentRestarts = 16

/** Takes each group from its most recent replica. Throws `Failure` if no node can list sagas. */
export async function listSagas(found: FoundCluster, query: SagaQuery): Promise<SagaList> {
  const responses = await Promise.all(
    found.nodes.map(node => read<NodeSagas>(found, node, `?${queryString(query)}`, answerWithinMs)),
  )
  const problems = responses.flatMap(response => ('problem' in response ? [response.problem] : []))
  const lists = responses.flatMap(response => ('problem' in response ? [] : [response]))
  if (lists.length === 0) throw noNodeServes(problems)
  const byGroup = Map.groupBy(
    lists.flatMap(({ replicas }) => replicas),
    ({ group }) => group,
  )
  const latest: ReplicaRuns[] = []
  const warnings: string[] = []
  for (const group of new Set(lists.flatMap(({ groups }) => groups))) {
    const replicas = byGroup.get(group) ?? []
    latest.push(...replicas.toSorted((one, other) => other.position - one.position).slice(0, 1))
    if (replicas.length === 0) warnings.push(`the runs of ${group} are missing: no replica listed them`)
    else if (!replicas.some(({ isLeader }) => isLeader)) {
      warnings.push(`the runs of ${group} may be out of date: no leader listed them`)
    }
  }
  const sum = (count: 'total' | 'parked' | 'stuck'): number =>
    latest.reduce((all, replica) => all + replica[count], 0)
  return {
    sagas: latest
      .flatMap(({ sagas }) => sagas)
      .sort(byUrgency)
      .slice(0, query.limit),
    total: sum('total'),
    parked: sum('parked'),
    stuck: sum('stuck'),
    isComplete: warnings.length === 0,
    warnings: warnings.length === 0 ? [] : [...warnings, ...problems],
  }
}

/** The current status, and the node that could read it. Throws `Failure` if none can, or if there is no such saga. */
export async function readRun(
  found: FoundCluster,
  { type, key }: RunId,
): Promise<{ readonly node: NodeAt; readonly saga: RunDetails }> {
  const { node, body } = await readFromAny<RunDetails>(found, `/status?${queryString({ type, key })}`)
  return { node, saga: body }
}

/** One page of the runs of all groups, including finished ones. Throws `Failure` if no node can read it. */
export async function listRuns(found: FoundCluster, query: RunQuery): Promise<RunList> {
  return (await readFromAny<RunList>(found, `/runs?${queryString(query)}`)).body
}

/** Throws `Failure` if no node can count the runs. */
export async function countRuns(found: FoundCluster): Promise<RunCounts> {
  return (await readFromAny<RunCounts>(found, '/counts')).body
}

/** One page of the finished operations of a workflow. Throws as `readRun` does. */
export async function readHistory(found: FoundCluster, query: HistoryQuery): Promise<HistoryPage> {
  return (await readFromAny<HistoryPage>(found, `/history?${queryString(query)}`)).body
}

/**
 * Sends the command once, to a node that has just read the saga. A repeated `skip` could skip a compensation that was
 * parked in between. Throws `Failure`; unless it has `outcomeUnknownExitCode`, no changes were applied.
 */
export async function commandRun(
  found: FoundCluster,
  command: RunCommandName,
  body: RunCommandBody,
): Promise<RunDetails> {
  return post(found, (await readRun(found, body)).node, command, body)
}

/** Sends the signal once. Throws as `commandRun` does. */
export async function signalRun(found: FoundCluster, body: SignalBody): Promise<SignalResult> {
  return post(found, (await readRun(found, body)).node, 'signal', body)
}

/** Sends the request once, because a newer run may get the key. Throws as `commandRun` does. */
export async function deleteRun(found: FoundCluster, id: RunId): Promise<{ readonly isDeleted: boolean }> {
  return post(found, (await readRun(found, id)).node, 'delete', id)
}

/** Throws as `commandRun` does. */
export async function resumeAllRuns(found: FoundCluster): Promise<{ readonly werePaused: boolean }> {
  return post(found, (await readFromAny<RunCounts>(found, '/counts')).node, 'resume-all', {})
}

export interface BulkRestart extends Pick<RunQuery, 'since' | 'until'> {
  readonly type: string
  readonly isDryRun: boolean
}

export interface RestartOutcome {
  readonly key: string
  /** A dry run reports `selected` instead of restarting. */
  readonly outcome: 'restarted' | 'selected' | 'omitted' | 'rejected'
  readonly reason?: string
}

/**
 * [SG46] Restarts the failed runs of a type, the newest first. A run that fails again moves to the front of the list, so
 * it is not visited twice. Stops at the first error other than a rejection, after yielding the outcomes that are known.
 */
export async function* restartRuns(
  found: FoundCluster,
  { type, since, until, isDryRun }: BulkRestart,
): AsyncGenerator<RestartOutcome> {
  const restart = async (node: NodeAt, { key, isChild, failure }: RunSummary): Promise<RestartOutcome> => {
    if (isChild) return { key, outcome: 'omitted', reason: 'a child restarts with its parent' }
    if (failure?.cause === 'cancelled') return { key, outcome: 'omitted', reason: 'it was cancelled' }
    if (isDryRun) return { key, outcome: 'selected' }
    try {
      await post(found, node, 'restart', { type, key })
      return { key, outcome: 'restarted' }
    } catch (error) {
      if (error instanceof NotApplicable) return { key, outcome: 'rejected', reason: error.message }
      throw error instanceof Failure ? new Failure(`${type} ${key}: ${error.message}`, error.exitCode) : error
    }
  }
  let after: string | undefined
  do {
    const query: RunQuery = { type, state: 'compensated', since, until, after }
    const { node, body: page } = await readFromAny<RunList>(found, `/runs?${queryString(query)}`)
    for (let at = 0; at < page.runs.length; at += concurrentRestarts) {
      const batch = page.runs.slice(at, at + concurrentRestarts)
      const errors: Failure[] = []
      for (const result of await Promise.allSettled(batch.map(run => restart(node, run)))) {
        if (result.status === 'fulfilled') yield result.value
        else errors.push(result.reason)
      }
      if (errors.length > 0)
        throw errors.find(({ exitCode }) => exitCode === outcomeUnknownExitCode) ?? errors[0]
    }
    after = page.next
  } while (after !== undefined)
}

/** The run does not exist, or its state does not permit the command. */
class NotApplicable extends Failure {}

/** Sends a command once. */
export async function post<Result>(
  found: FoundCluster,
  node: NodeAt,
  command: RunCommandName | 'signal' | 'delete' | 'resume-all' | QueueCommandName | 'drain' | 'purge',
  body: RunCommandBody | SignalBody | QueueCommandBody | Record<string, never>,
  subject: 'saga' | 'queue' = 'saga',
): Promise<Result> {
  const url = `${node.url}/admin/sagas/${subject === 'queue' ? 'queues/' : ''}${command}`
  let status: number | undefined
  try {
    const response = await request(url, {
      method: 'POST',
      body,
      token: found.token,
      timeoutMs: operationTimeoutMs,
    })
    status = response.status
    return (await answerOf(response, url)) as Result
  } catch (error) {
    if (status === 404 || status === 409) throw new NotApplicable((error as Error).message)
    if (status !== undefined && (isClientError(status) || status === 503)) throw error
    const message = `${(error as Error).message}; the command may have taken effect: check the status of the ${subject === 'saga' ? 'run' : subject}`
    throw new Failure(message, outcomeUnknownExitCode)
  }
}

/** Tries the nodes in order, for a route that covers the whole cluster. */
export async function readFromAny<Body extends object>(
  found: FoundCluster,
  path: string,
): Promise<{ readonly node: NodeAt; readonly body: Body }> {
  const problems: string[] = []
  for (const node of found.nodes) {
    const timeoutMs = node === found.nodes.at(-1) ? operationTimeoutMs : answerWithinMs
    const response = await read<Body>(found, node, path, timeoutMs)
    if (!('problem' in response)) return { node, body: response }
    problems.push(response.problem)
  }
  throw noNodeServes(problems)
}

/** Throws `Failure` if the request itself is rejected. */
async function read<Body>(
  { token }: FoundCluster,
  node: NodeAt,
  path: string,
  timeoutMs: number,
): Promise<Body | NodeProblem> {
  const url = `${node.url}/admin/sagas${path}`
  let isRejected = false
  try {
    const response = await request(url, { token, timeoutMs })
    const text = response.status === 404 ? await response.clone().text() : ''
    // Any other 404 is from the application's own server, before it has joined.
    isRejected =
      response.status === 404
        ? text.includes('"urn:synod:problem:not-found"')
        : isClientError(response.status)
    return (await answerOf(response, url)) as Body
  } catch (error) {
    if (isRejected) throw error
    return { problem: `${node.id}: ${(error as Error).message}` }
  }
}

function isClientError(status: number): boolean {
  return status >= 400 && status < 500
}

function noNodeServes(problems: readonly string[]): Failure {
  return new Failure(['no node could read the runs, and no changes were applied', ...problems].join('; '))
}

export function queryString(query: object): string {
  return String(new URLSearchParams(Object.entries(query).filter(([, value]) => value !== undefined)))
}
