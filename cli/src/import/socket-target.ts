/** A cluster or an application, reached through the client socket. That needs only keyspace permissions. */

import { type Operation, type RoutesAnswer, type ShardMap, transactionLimits } from '@synod/actors'
import type { Connection } from '@synod/cluster/client/connection.ts'
import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import { type Request, requestOf, toBeFilledIn } from '@synod/cluster/client/request.ts'
import { Router } from '@synod/cluster/client/router.ts'
import { Session } from '@synod/cluster/client/session.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { recordedVersions, recordRows } from '@synod/library/data/calls/version-record.ts'
import { hello, type MemberResponse } from '@synod/library/data/groups/remote/client-protocol.ts'
import type { VersionDefaults } from '@synod/library/data/model/actors/earlier-defaults.ts'
import { type InitialStateRecord, initialStateKey } from '@synod/library/data/model/actors/initial-state.ts'
import { keyspace as actorKeyspace } from '@synod/library/data/model/actors/keys.ts'
import { type ClusterTime, jumpsOf } from '@synod/library/data/model/environment.ts'
import { decodeRecord } from '@synod/library/data/model/values/tags.ts'
import { nanoid } from 'nanoid'
import {
  isQuorumKeyspace,
  Retryable,
  type RetryOptions,
  type Target,
  type TargetClock,
  withRetries,
} from './target.ts'

type Response = MemberResponse | RoutesAnswer

const requestTimeoutMs = 30_000
const queryTimeoutMs = 5_000
const maxReadKeys = 1_000
const concurrentQuorumWrites = 64

export class SocketTarget implements Target {
  map: ShardMap = { epoch: 0, keyspaces: {}, groups: {} }
  isApplication = false
  clusterVersion = 0
  readonly #router: Router
  readonly #retry: RetryOptions
  readonly #session = new Session(`i.${nanoid(16)}`)
  /** The connections whose last request failed. A partitioned node may still claim to lead. */
  readonly #avoided = new Set<Connection>()
  #clockMember = 0

  constructor(urls: readonly string[], token: string | undefined, retry: RetryOptions) {
    this.#router = new Router(urls, 0, token)
    this.#retry = retry
  }

  /** Learns the layout and the kind of the cluster. */
  open(): Promise<void> {
    const timeoutMs = Math.min(this.#retry.timeoutMs, requestTimeoutMs)
    return withRetries({ ...this.#retry, timeoutMs }, async () => {
      const routes = await this.#send({ type: 'routes' })
      if (routes.type !== 'routes') throw errorOf(routes)
      this.map = routes.map
      if (!Object.hasOwn(this.map.keyspaces, actorKeyspace)) return
      const info = await this.#send(hello)
      // A standalone cluster can have a keyspace of that name.
      if (info.type === 'failed' && info.status === 'invalid') return
      if (info.type !== 'member') throw errorOf(info)
      this.isApplication = true
      this.clusterVersion = info.level
    })
  }

  async initialState(type: string): Promise<InitialStateRecord | undefined> {
    const [found] = await withRetries(this.#retry, () => this.read(actorKeyspace, [initialStateKey(type)]))
    return decodeRecord<InitialStateRecord | undefined>(found?.value ?? undefined)
  }

  async defaults(type: string): Promise<readonly VersionDefaults[]> {
    const keys = recordRows(type).map(({ key }) => key)
    const [initialState, versions] = await withRetries(this.#retry, () => this.read(actorKeyspace, keys))
    return recordedVersions(initialState?.value ?? null, versions?.value ?? null)
  }

  async read(keyspace: string, names: readonly string[]): Promise<readonly Found[]> {
    const values: Found[] = []
    while (values.length < names.length) {
      const keys = names.slice(values.length, values.length + maxReadKeys).map(key => ({ keyspace, key }))
      const response = await this.#send({ type: 'read', keys }, keys[0])
      if (response.type === 'read' && response.status === 'refused' && response.reason === 'tooLarge')
        throw new Retryable('tooLarge', response.detail)
      if (response.type !== 'read' || response.status !== 'ok') throw errorOf(response)
      values.push(...response.values)
    }
    return values
  }

  async fewKeys(keyspace: string): Promise<ReadonlySet<string> | undefined> {
    const limit = transactionLimits.scanEntries
    const response = await this.#send({ type: 'scan', keyspace, prefix: '', limit }, { keyspace, key: '' })
    if (response.type !== 'scanned' || response.status !== 'ok') throw errorOf(response)
    return response.more ? undefined : new Set(response.entries.map(({ key }) => key))
  }

  async commit(operations: readonly Operation[]): Promise<number> {
    if (!isQuorumKeyspace(this, operations[0]?.keyspace ?? '')) return this.#transact(operations)
    const writes = operations.map(operation => {
      const { version: _, ...unconditional } = { version: 0, ...operation }
      return unconditional as Operation
    })
    const last = writes.splice(-1)
    while (writes.length > 0) {
      const results = await Promise.allSettled(
        writes.splice(0, concurrentQuorumWrites).map(write => this.#transact([write])),
      )
      for (const result of results) if (result.status === 'rejected') throw result.reason
    }
    return this.#transact(last)
  }

  async #transact(operations: readonly Operation[]): Promise<number> {
    const id = this.#session.next()
    this.#session.begin(id)
    const { firstIncomplete } = this.#session
    const response = await this.#send({ type: 'transact', operations, id, firstIncomplete }, operations[0])
    this.#session.end(id)
    if (response.type !== 'transacted' || response.outcome.status !== 'committed') throw errorOf(response)
    return (response.outcome.results.at(-1) as { readonly version: number }).version
  }

  async clock(group: string): Promise<TargetClock> {
    const members = this.map.groups[group]?.members ?? []
    const to = members[this.#clockMember % members.length]
    const message = { type: 'app.question', group, question: { type: 'time' } }
    const askedMs = performance.now()
    const response = await this.#send({ type: 'app.forward', to, message })
    if (response.type !== 'forwarded') throw errorOf(response)
    const time = response.portion?.answer as ClusterTime | undefined
    if (time !== undefined)
      return { timeMs: Math.ceil(time.latestMs + performance.now() - askedMs), jumpsMs: jumpsOf(time) ?? 0 }
    if (to === members[this.#clockMember % members.length]) this.#clockMember += 1
    throw new Retryable('unavailable', `${to} does not report the time of group ${group}`)
  }

  /** `place`: the key whose leader should get the request. */
  async #send(fields: Request['fields'], place?: OnKey): Promise<Response> {
    const request = requestOf({ ...fields, deadlineMs: toBeFilledIn })
    request.group = place && this.#router.groupOf(place.keyspace, place.key)
    const connection = this.#connectionFor(request.group)
    const timeoutMs = place === undefined ? queryTimeoutMs : Math.min(requestTimeoutMs, this.#retry.timeoutMs)
    const response = (await new Promise<unknown>(resolve =>
      connection.call(request, performance.now() + timeoutMs, resolve),
    )) as Response
    if (response.type === 'noAnswer' && response.isDenied)
      throw new Failure(
        'the token is missing, expired, revoked or without keyspace permissions: use --token with write permission',
      )
    if (['unavailable', 'unknown'].includes(statusOf(response).status)) this.#avoided.add(connection)
    else this.#avoided.clear()
    return response
  }

  #connectionFor(group: string | undefined): Connection {
    const other = this.#avoided.size > 0 ? this.#router.except(this.#avoided, group) : undefined
    if (other === undefined) this.#avoided.clear()
    return other ?? this.#router.toGroup(group)
  }

  close(): void {
    this.#router.close()
  }
}

function statusOf(response: Response): { status: string; detail?: string; reason?: string } {
  if (response.type === 'transacted') return response.outcome
  if (response.type === 'noAnswer')
    return { status: 'unknown', detail: response.trouble ?? 'no node responded in time' }
  return { status: response.type, ...response }
}

const transient = ['unavailable', 'overloaded', 'insufficientStorage', 'unknown', 'expired']

function errorOf(response: Response): Error {
  const { status, reason, detail = `unexpected response: ${response.type}` } = statusOf(response)
  // That is true only of the last batch.
  const message = detail.replace(/[;.] no changes were applied/i, '')
  if (reason === 'checkFailed')
    return new Retryable('conflict', `concurrent writes conflict with the import (${message})`)
  return transient.includes(status) ? new Retryable('unavailable', message) : new Failure(message)
}
