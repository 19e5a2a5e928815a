/** What the clients of a released program knew when it was killed. It is packed with the folder that they wrote. */

import type { Constraint } from '@synod/library'
import { isShopPath } from '../../cluster/src/node/http/shop-path.ts'
import { ownerHeaders } from '../as-owner.fixture.ts'
import type { JobName } from './depot.ts'
import type { WrittenJob } from './depot-jobs.ts'
import type { WrittenRuns } from './forum-runs.ts'
import type { WrittenUsers } from './forum-users.ts'
import type { ExternalCall } from './provider.ts'
import type { StudioSettings } from './studio.ts'
import type { WrittenFilm } from './studio-films.ts'
import type { Topology } from './topology.ts'

export interface Exchange {
  readonly method: string
  readonly path: string
  /** The `Idempotency-Key`. */
  readonly key?: string
  /** The bearer token. Default: none for the shop, and otherwise that of the cluster's owner. */
  readonly token?: string
  readonly body?: unknown
  readonly status: number
  readonly answer: unknown
}

/** A client that counted up until it was cut off. */
export interface Count {
  readonly path: string
  readonly confirmed: number
  /** One more than `confirmed` if the last write had no answer. */
  readonly sent: number
}

export interface Acknowledged {
  /** Reads, and requests that are refused. */
  readonly reads: readonly Exchange[]
  /** Writes under an `Idempotency-Key`: a retry gets the first answer, and changes nothing. */
  readonly retries: readonly Exchange[]
}

export interface ConfirmedByCluster extends Acknowledged {
  /** `GET /kv/{keyspace}/{key}`, … */
  readonly routes: readonly string[]
  /** Absent if the release could not change its membership or move shards. */
  readonly topology?: Topology
  /** Absent before 0.3.0, which added read replicas, VR and named tokens. */
  readonly readReplica?: string
  /** A view that the VR group had reached. Views never decrease. */
  readonly vrView?: number
  readonly counts: readonly Count[]
  /** Transactions whose share in the group `stock.0` is prepared. */
  readonly inDoubt: readonly string[]
  /** A checkout of three pieces that got no answer: it takes effect as a whole or not at all. */
  readonly unanswered: { readonly order: string; readonly item: string; readonly stock: number }
}

export type Asked = Pick<Exchange, 'method' | 'path' | 'key' | 'token' | 'body'>

/** The part of a problem document that programs go by. */
function reasonOf(answer: unknown): unknown {
  const { type, reason } = answer as { type: string; reason?: string }
  return { type, ...(reason !== undefined && { reason }) }
}

/** A stalled server can close an idle connection just as the client reuses it, which fails the request. */
export const noKeepAlive = { Connection: 'close' } as const

export async function ask(url: string, { method, path, key, token, body }: Asked): Promise<Exchange> {
  const headers = {
    ...noKeepAlive,
    ...(!isShopPath(path.replace(/\?.*/, '')) && ownerHeaders(url)),
    ...(token !== undefined && { Authorization: `Bearer ${token}` }),
    ...(key !== undefined && { 'Idempotency-Key': key }),
    ...(body !== undefined && { 'Content-Type': 'application/json' }),
  }
  const text = body === undefined ? null : JSON.stringify(body)
  const response = await fetch(url + path, { method, headers, body: text })
  const isJson = /\bjson\b/.test(response.headers.get('content-type') ?? '')
  const answer: unknown = isJson ? await response.json() : await response.text()
  const asked = {
    method,
    path,
    ...(key !== undefined && { key }),
    ...(token !== undefined && { token }),
    ...(body !== undefined && { body }),
  }
  return { ...asked, status: response.status, answer: response.ok ? answer : reasonOf(answer) }
}

/** As `/openapi.json` describes them. */
export async function routesOf(url: string): Promise<string[]> {
  const { answer } = await ask(url, { method: 'GET', path: '/openapi.json' })
  const { paths } = answer as { paths: Readonly<Record<string, object>> }
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map(method => `${method.toUpperCase()} ${path}`),
  )
}

export interface Listed {
  readonly key: string
  readonly state: unknown
}

export interface ConfirmedByOffice {
  readonly accounts: readonly Listed[]
  readonly seats: readonly Listed[]
  readonly show: unknown
  /** A seat whose hold expires soon after the start. */
  readonly expiring: string
  /** A client that paid in one by one until it was cut off. */
  readonly payIn: { readonly account: string; readonly confirmed: number; readonly sent: number }
}

export interface ConfirmedByWarehouse {
  /** Key → the result of `once`. */
  readonly once: Readonly<Record<string, unknown>>
  /** Order → the outcome of its saga, if a client received it. */
  readonly outcomes: Readonly<Record<string, unknown>>
  readonly calls: readonly ExternalCall[]
}

export interface RestorePoint extends Acknowledged {
  /** The value for `--at`, in UTC. */
  readonly at: string
}

export interface ConfirmedByBackup {
  readonly earlier: RestorePoint
  readonly latest: RestorePoint
  /** As in `ConfirmedByCluster`. */
  readonly readReplica?: string
}

export interface ConfirmedByClub {
  /** The time of the restore point after the batch `earlier`, in UTC. */
  readonly at: string
  readonly calls: readonly ExternalCall[]
}

export interface ConfirmedByStudio {
  readonly films: readonly WrittenFilm[]
}

export interface ConfirmedByDepot {
  readonly jobs: readonly WrittenJob[]
  /** The runs of `writeSuccessor`. */
  readonly edits: readonly JobName[]
  /** The run of `writeFreight`. */
  readonly pallet: JobName
  /** The run of `writeSchedules`. */
  readonly scheduled: JobName
}

export interface ConfirmedByForum {
  /** Including those of Better Auth. */
  readonly constraints: readonly Constraint[]
  readonly runs: readonly WrittenRuns[]
  readonly users: WrittenUsers
}

export interface ConfirmedByAuction {
  /** Key → the history of that workflow, as the release reported it. */
  readonly histories: Readonly<Record<string, readonly object[]>>
}

export interface ConfirmedByHarbour {
  /** Order → the generated key of its job. */
  readonly keys: Readonly<Record<string, string>>
  /** The calls of the feed `register`, all of which succeeded. */
  readonly reports: readonly ExternalCall[]
}

/** write-bucket.ts describes the timelines and their restore points. */
export interface ConfirmedByBucket extends ConfirmedByStudio {
  readonly backup: NonNullable<StudioSettings['backup']>
  readonly originalAt: string
  readonly forkAt: string
  readonly abandonedTimeline: string
  /** The output of `backup --list --json`. */
  readonly ranges: readonly { readonly timeline: string }[]
}
