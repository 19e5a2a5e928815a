/** [OB2, OB12] Fires the mark of a pair: delivers a page of its requests, and then deletes or postpones the mark. */

import type { Operation } from '@synod/actors'
import { isConflict } from '@synod/cluster/client/optimistic-retry.ts'
import type { Json } from '@synod/runtime/protocol'
import type { TimerFailure } from '../model/actors/draft-timers.ts'
import { actorIn, keyspace } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { indexIds, keyIndex } from '../model/indexes/labels.ts'
import { type DeliveryPorts, deliver, type Pending, receiverOf, type SenderName } from './delivery.ts'
import { type Mark, markAfter, type RequestRow, requestOf, requestRowIn } from './model/message-rows.ts'
import { backoffAfter } from './model/retry-times.ts'
import { isMessage } from './model/timers.ts'

interface Entry {
  readonly key: string
  readonly value: Json
  readonly version: number
}

interface Stored extends Pending, Entry {
  readonly state: RequestRow['state']
}

/** A run takes up to three of a transaction's 1,000 operations. */
const pageLimits = { rows: 250, length: 512 << 10 } as const
/** After this time, no client has capacity for a retry. */
const offerMs = 10_000

/** Resolves to the first failure. `offer` returns whether another process takes the mark instead. */
export async function fireMark(
  ports: DeliveryPorts,
  key: string,
  offer?: () => boolean,
): Promise<TimerFailure | undefined> {
  const { now } = ports.groups.of(key)
  let page = await readPage(ports, key)
  const [mark] = page.entries
  if (mark?.key !== key) return undefined
  const { state } = mark.value as unknown as Mark
  if (state.type === undefined) return void (await removePlaceholder(ports, mark, state))
  const sender = actorIn(state.sender) as SenderName
  const isDefined =
    receiverOf(ports.registry, state.type) !== undefined || ports.registry.runTypes.has(state.type)
  let failure: TimerFailure | undefined
  let nextMs: number | undefined
  const resumeBy = (atMs: number): void => {
    nextMs = Math.min(nextMs ?? atMs, atMs)
  }
  for (;;) {
    const all = page.entries.flatMap(storedIn)
    const isOrdered = all.some(({ request }) => isMessage(request))
    const waiting = all.filter(({ state: { retryMs = 0 } }) => retryMs > now().earliestMs)
    for (const one of waiting) resumeBy(one.state.retryMs as number)
    const due = isOrdered && waiting.length > 0 ? [] : all.filter(one => !waiting.includes(one))
    const { failures: earlierFailures = 0, retryMs: dueMs = 0 } = due[0]?.state ?? {}
    // [CN6] A client may have newer code, so it gets every second attempt.
    if (earlierFailures % 2 === 1 && now().earliestMs < dueMs + offerMs && offer?.()) return undefined
    const failed = await deliver(
      ports,
      sender,
      isDefined ? due : due.slice(0, 1),
      earlierFailures > 0 ? 1 : due.length,
    )
    failure ??= failed[0] && { ...failed[0], sender }
    // The mark stays due, so that a process with the code can take it over (AP20).
    if (!isDefined && due.length > 0) return failure
    const retries = failed.map(({ item: { key, version, state } }) => {
      const { failures = 0 } = state
      const retryMs = Math.ceil(
        now().earliestMs + ports.retries.delayAfter(failures, ports.store.environment.nowMs()),
      )
      resumeBy(retryMs)
      const value = { state: { ...state, failures: failures + 1, retryMs } }
      return commitUnlessChanged(ports, { op: 'put', keyspace, key, value, version })
    })
    await Promise.all(retries)
    if (!page.more || (isOrdered && nextMs !== undefined)) break
    if (due.length > 0) {
      // The other pairs get their turns before the next page.
      resumeBy(0)
      break
    }
    page = await readPage(ports, key, page.entries.at(-1)?.key)
  }
  await settle(ports, mark, state, nextMs)
  return failure
}

/** [OB13] The row is read before the requests. Each later request changes it, so that it stays. */
async function removePlaceholder(ports: DeliveryPorts, mark: Entry, state: Mark['state']): Promise<void> {
  const { store, groups, caller } = ports
  const { sender: key, checks = 0 } = state
  const [found] = await store.readRows([{ keyspace, key }], await caller())
  const row = found?.value as Row | null | undefined
  let nextMs: number | undefined
  if (found !== undefined && row?.isPlaceholder) {
    const isIdle =
      !row.outbox && (await store.scan(mark.key, mark.key, await caller(), 1)).entries.length === 0
    // [TX56] A placeholder has no index entries. Without labels, its deletion would conflict with every query of its type.
    const actor = ports.registry.actors.get(actorIn(key)?.type ?? '')
    const indexLabels = [keyIndex, ...(actor ? indexIds(actor).values() : [])]
    const deletion = { op: 'delete', keyspace, key, version: found.version, indexLabels } as const
    const isRemoved = isIdle && (await commitUnlessChanged(ports, deletion))
    if (!isRemoved) nextMs = groups.of(key).now().earliestMs + backoffAfter(checks)
  }
  await settle(ports, mark, { ...state, checks: checks + 1 }, nextMs)
}

function storedIn(entry: Entry): Stored[] {
  const state = requestRowIn(entry.value)
  return state ? [{ ...entry, state, request: requestOf(state), take: tx => tx.remove(entry.key) }] : []
}

/** A replica may be behind. It then lacks only the latest requests, whose mark is newer too, and a delivery validates the others. */
async function readPage(
  { groups, store, caller }: DeliveryPorts,
  prefix: string,
  after?: string,
): Promise<{ readonly entries: readonly Entry[]; readonly more: boolean }> {
  const { isHere, changeStream } = groups.of(prefix)
  if (!isHere) return store.scan(prefix, after, await caller(), pageLimits.rows)
  const entries: Entry[] = []
  let length = 0
  for (const { row: key } of changeStream.rows(prefix, after)) {
    if (entries.length >= pageLimits.rows || length >= pageLimits.length) return { entries, more: true }
    const found = changeStream.found(key)
    entries.push({ key, ...found })
    length += requestRowIn(found.value)?.$request.length ?? 0
  }
  return { entries, more: false }
}

/** Without a time, it deletes the mark. Either way, a mark that a later request has written stays due. */
function settle(
  ports: DeliveryPorts,
  { key, version }: Entry,
  state: Mark['state'],
  atMs: number | undefined,
): Promise<boolean> {
  return commitUnlessChanged(
    ports,
    atMs === undefined
      ? { op: 'delete', keyspace, key, maxVersion: version }
      : { op: 'put', keyspace, key, value: markAfter(state, atMs), version },
  )
}

async function commitUnlessChanged({ store, caller }: DeliveryPorts, operation: Operation): Promise<boolean> {
  try {
    await store.commit([operation], await caller())
    return true
  } catch (error) {
    if (isConflict(error)) return false
    throw error
  }
}
