/**
 * [OQ19] Reads the rows of a group from its members in several requests. Each batch is followed by the changes that its
 * member has applied since the previous one. Applied in this order, they give the state at one point of the log.
 */
import { assert, type NodeId } from '@synod/runtime/protocol'
import type { Change } from '../model/actors/row.ts'
import type { Caller } from '../model/environment.ts'
import type { NamedIndex } from '../replica/indexes.ts'
import type { Group } from './groups.ts'
import type { RangeName } from './range.ts'
import type { Received, RemoteClient } from './remote/client.ts'
import type { Served } from './remote/index-comparisons.ts'
import type { Barrier, QueryOf } from './remote/protocol.ts'

/** Its response has only the position of the replica. */
export const positionRequest = {
  type: 'snapshot',
  range: { type: '~', keys: '~' },
  point: 0,
  maxBytes: 0,
} as const

export function seekRequest(
  type: string,
  seek: NonNullable<QueryOf<'page'>['seek']>,
  point: number,
): QueryOf<'page'> {
  return { type: 'page', of: type, after: undefined, limit: 0, point, seek }
}

/** Only a response from `member` is certain to cover the batch that it has sent. */
export function changesSince(
  members: RemoteClient,
  group: Group,
  range: RangeName,
  point: number,
  member: NodeId | undefined,
): Promise<Received<QueryOf<'changes'>> | undefined> {
  const request = { type: 'changes', range, after: { point, history: undefined }, waitMs: 0 } as const
  return members.round(group, request, { prefer: member, isGood: ({ status }) => status === 'ok' })
}

export interface PointTarget {
  readonly group: Group
  /** The earliest point at which the group may be read. */
  readonly point: number
  /** One that is known to have reached it. */
  readonly member?: NodeId | undefined
  /** [SN9] The rows should be those of `point` itself. */
  readonly isExact?: boolean
}

/** A group whose read point comes with the first response. */
export interface BarrierTarget {
  readonly group: Group
  readonly barrier: Barrier
  /** Of the replica. The reader sets it. */
  ageMs: number
  /** The position of the replica when it passed the barrier. The reader sets it too. */
  passedAt?: number
}

export type ReadTarget = PointTarget | BarrierTarget

export type ScanRequest = Omit<QueryOf<'page'>, 'type' | 'point'>

export class GroupReader {
  /** [SN9] The position of all responses so far. After the first one of the present, the changes bring the others up to date. */
  asOf: number | undefined
  readonly #members: RemoteClient
  readonly #group: Group
  readonly #range: RangeName
  readonly #caller: Caller
  #point = 0
  #member: NodeId | undefined
  /** Until a member has passed its barrier. */
  #pending: BarrierTarget | undefined

  constructor(members: RemoteClient, target: ReadTarget, range: RangeName, caller: Caller) {
    this.#members = members
    this.#group = target.group
    this.#range = range
    this.#caller = caller
    if ('barrier' in target) this.#pending = target
    else [this.#point, this.#member] = [target.point, target.member]
    if ('isExact' in target && target.isExact) this.asOf = target.point
  }

  seek(seek: NonNullable<QueryOf<'page'>['seek']>): Promise<Received<QueryOf<'page'>>> {
    return this.#ask(seekRequest(this.#range.type, seek, this.#point), ({ isOrdered }) => isOrdered === true)
  }

  /** [OQ16] See `IndexComparisons`. */
  accepts(index: NamedIndex, served: Served): Promise<boolean | undefined> {
    return this.#members.comparisons.accepts(this.#group, index, served, this.#caller)
  }

  reject(index: NamedIndex, served: Served): void {
    this.#members.comparisons.reject(this.#group, index, served)
  }

  /** The changes up to the last batch or beyond. Undefined if they are lost, so that the read must start again. */
  async changes(): Promise<readonly Change[] | undefined> {
    if (this.asOf !== undefined) return []
    const response = await changesSince(this.#members, this.#group, this.#range, this.#point, this.#member)
    if (response?.status === 'ok' && response.member === this.#member) {
      this.#point = Math.max(this.#point, response.place.point)
      return response.items.flatMap(({ changes }) => changes)
    }
    this.#member = response?.member
    this.#point = (await this.#ask({ ...positionRequest, point: this.#point })).point
    return undefined
  }

  /** All rows of the type, and the changes to them. A batch with `isFirst` replaces the earlier ones. */
  async *scan(
    request: ScanRequest,
  ): AsyncGenerator<{ readonly rows: readonly Change[]; readonly isFirst: boolean }, void, undefined> {
    for (let { after } = request; ; ) {
      const isFirst = after === request.after
      const { items, more }: Received<QueryOf<'page'>> = await this.#ask({
        ...request,
        type: 'page',
        after,
        point: this.#point,
      })
      const changes = isFirst && !more ? [] : await this.changes()
      after = changes === undefined ? request.after : items.at(-1)?.row
      if (changes === undefined) continue
      yield {
        rows: [...new Map([...items, ...changes].map(change => [change.row, change])).values()],
        isFirst,
      }
      if (!more) return
    }
  }

  async #ask<Request extends QueryOf<'page' | 'snapshot'>>(
    request: Request,
    isGood: (response: Received<Request>) => boolean = () => true,
  ): Promise<Received<Request>> {
    const options = { dueAt: this.#caller.dueAt, prefer: this.#member, isGood }
    const pending = this.#pending
    const { asOf } = this
    const sent = {
      ...request,
      ...(pending && { barrier: pending.barrier }),
      ...(asOf !== undefined && { asOf }),
    }
    const round = (): Promise<Received<Request> | undefined> =>
      this.#members.round(this.#group, sent, options)
    const response = await this.#members.until(this.#group, this.#caller, round, pending?.barrier)
    if (pending !== undefined) {
      const { readPoint } = response as Received<QueryOf<'page'>>
      assert(readPoint !== undefined, 'OQ20: a member observes a barrier')
      this.#point = readPoint.point
      pending.ageMs = readPoint.ageMs
      pending.passedAt = readPoint.point
      this.#pending = undefined
    }
    this.#member = response.member
    if (!('asOf' in response && response.asOf === asOf)) this.asOf = undefined
    return response
  }
}
