/** Reads and calls the actors of an application, for the command line and the dashboard. */
import { setTimeout as sleep } from 'node:timers/promises'
import type {
  ActorDetails,
  ActorList,
  ActorName,
  ActorQuery,
  CallPhase,
  CallResult,
  EntryList,
  EntryQuery,
  IndexList,
  IndexMatches,
  IndexQuery,
  MethodCall,
  TypeList,
} from '@synod/cluster/node/routes/actor-messages.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { answerWithinMs } from './ask-nodes.ts'
import { type AdminCall, answerOf, type FoundCluster, request, wasNotSent } from './find-cluster.ts'
import { outcomeUnknownExitCode, queryString } from './sagas.ts'

/** The actor is not stored or, for a call or a search, no member has the code of its type. */
export class ActorNotFound extends Failure {}

const timeoutMs = 30_000
/** Before each round over the nodes. A load balancer counts as one node. */
const callBackoffMs = [0, 200, 1_000]

export function listActorTypes(found: FoundCluster): Promise<TypeList> {
  return fromAnyNode(found, '/types')
}

export function listActors(found: FoundCluster, query: ActorQuery): Promise<ActorList> {
  return fromAnyNode(found, `/actors?${queryString(query)}`)
}

export function readActor(found: FoundCluster, name: ActorName): Promise<ActorDetails> {
  return fromAnyNode(found, `/actor?${queryString(name)}`)
}

export function listEntries(found: FoundCluster, query: EntryQuery): Promise<EntryList> {
  return fromAnyNode(found, `/entries?${queryString(query)}`)
}

export function listIndexes(found: FoundCluster, type: string): Promise<IndexList> {
  return fromDefiningMember(found, `/indexes?${queryString({ type })}`)
}

export function findActors(found: FoundCluster, query: IndexQuery): Promise<IndexMatches> {
  return fromDefiningMember(found, `/find?${queryString(query)}`)
}

/** Adds a call that this process runs to the audit log of a member. */
export async function reportCall(
  found: FoundCluster,
  call: MethodCall,
  idempotencyKey: string,
  phase: CallPhase,
): Promise<void> {
  await fromAnyNode(found, '/call-report', post({ phase, ...call }, idempotencyKey))
}

/** Retries on all members. Unless the `Failure` has `outcomeUnknownExitCode`, this call applied no changes. */
export async function callActor(
  found: FoundCluster,
  call: MethodCall,
  idempotencyKey: string,
): Promise<CallResult> {
  const failed: FailedRequest[] = []
  const first = (kind: FailedRequest['kind']): Failure | undefined =>
    failed.find(one => one.kind === kind)?.failure
  for (const backoffMs of callBackoffMs) {
    await sleep(backoffMs)
    for (const { url } of found.nodes) {
      const reply = await send<CallResult>(found, `${url}/app/call`, post(call, idempotencyKey))
      if ('body' in reply) return reply.body
      failed.push(reply)
      if (reply.kind === 'rejected') break
    }
    if (first('rejected') || !(first('unknown') ?? first('unavailable'))) break
  }
  // An attempt without a response can still commit after a later one was rejected.
  const unknown = first('unknown')
  if (unknown !== undefined) throw new Failure(unknown.message, outcomeUnknownExitCode)
  throw first('rejected') ?? first('notFound') ?? mostRelevant(failed)
}

type Request = Omit<AdminCall, 'token'>

interface FailedRequest {
  readonly kind: 'rejected' | 'notFound' | 'unsupported' | 'unavailable' | 'unknown'
  readonly failure: Failure
  /** A member has explained why it is unavailable. */
  readonly isExplained?: boolean
}

function post(body: object, idempotencyKey: string): Request {
  return { method: 'POST', body, headers: { 'Idempotency-Key': JSON.stringify(idempotencyKey) } }
}

async function fromAnyNode<Body>(found: FoundCluster, path: string, call: Request = {}): Promise<Body> {
  const failed: FailedRequest[] = []
  for await (const reply of repliesOf<Body>(found, path, call)) {
    if ('body' in reply) return reply.body
    if (reply.kind === 'rejected' || reply.kind === 'notFound') throw reply.failure
    failed.push(reply)
  }
  throw mostRelevant(failed)
}

/** During a deployment, only some members may have the type. */
async function fromDefiningMember<Body>(found: FoundCluster, path: string): Promise<Body> {
  const failed: FailedRequest[] = []
  for await (const reply of repliesOf<Body>(found, path, {})) {
    if ('body' in reply) return reply.body
    if (reply.kind === 'rejected') throw reply.failure
    failed.push(reply)
  }
  const relevant = failed.find(one => one.isExplained) ?? failed.find(({ kind }) => kind === 'notFound')
  throw relevant?.failure ?? mostRelevant(failed)
}

/** Asks one node after another, as long as the caller continues. */
async function* repliesOf<Body>(
  found: FoundCluster,
  path: string,
  call: Request,
): AsyncGenerator<{ readonly body: Body } | FailedRequest> {
  for (const [at, { url }] of found.nodes.entries()) {
    const isLast = at === found.nodes.length - 1
    yield await send<Body>(found, `${url}/app${path}`, isLast ? call : { ...call, timeoutMs: answerWithinMs })
  }
}

function mostRelevant(failed: readonly FailedRequest[]): Failure {
  const relevant = failed.find(({ kind }) => kind !== 'unsupported') ?? failed[0]
  return relevant?.failure ?? new Failure('no node is running')
}

async function send<Body>(
  { token }: FoundCluster,
  url: string,
  call: Request,
): Promise<{ readonly body: Body } | FailedRequest> {
  let status = 0
  let problem = ''
  try {
    const response = await request(url, { timeoutMs, ...call, token })
    status = response.status
    if (!response.ok) problem = /"urn:synod:problem:([a-z-]+)"/.exec(await response.clone().text())?.[1] ?? ''
    return { body: (await answerOf(response, url)) as Body }
  } catch (error) {
    const failure = error instanceof Failure ? error : new Failure(`${url}: ${(error as Error).message}`)
    if (problem === 'not-found') return { kind: 'notFound', failure: new ActorNotFound(failure.message) }
    if (problem === 'no-such-route') {
      const message = 'this cluster serves no actors: for a standalone cluster, use synod kv'
      return { kind: 'unsupported', failure: new Failure(message) }
    }
    // Any other 404 is from the application's own server, before it has joined. The 503 of a proxy is not definite.
    if (status === 404 || (status === 503 && problem !== '') || (status === 0 && wasNotSent(failure)))
      return { kind: 'unavailable', failure, isExplained: status === 503 }
    return { kind: status >= 400 && status < 500 ? 'rejected' : 'unknown', failure }
  }
}
