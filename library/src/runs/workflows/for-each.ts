/**
 * `ctx.forEach` (WF29 to WF33). It records all keys of a range in the history, and then calls the body for them in transactions. A
 * cursor alone would return to an actor that the body has moved forward.
 */
import { jsonBytes } from '../../data/collections/model/format.ts'
import type { Actor, Taken } from '../../data/model/actors/definition.ts'
import { requirePositions } from '../../data/model/indexes/index-values.ts'
import type { Transaction } from '../../data/model/transaction.ts'
import { findQuery } from '../../data/queries/query.ts'
import { contains, type Interval } from '../../data/replica/seek.ts'
import type { Drafts } from '../../data/transactions/drafts.ts'
import { Impossible, StepFailed } from '../journal/errors.ts'
import type { ForEachResult } from './model/definition.ts'
import { type ForEachProgress, workflowLimits } from './model/state.ts'

export const forEachLimits = {
  actors: 250_000,
  /** Half of a history, so that the entries of the pages fit too. */
  keyBytes: workflowLimits.historyBytes / 2,
  /** The run parks after each multiple of this number. */
  failures: 100,
  listedPage: 1_000,
  /** A quarter of the operations of a commit. */
  appliedPage: 250,
}

/** [WF31] A transaction over a number of items, which the worker chooses. Its result tells how many it has processed. */
export interface Page<Result = unknown> {
  readonly maxItems: number
  body(tx: Drafts, items: number): Promise<Result>
  /** `result` is undefined if the first item has failed. */
  progressAfter(result: Result | undefined): ForEachProgress
  /** [WF32] If set, a failure of the first item parks the run with this message, unless `skip` has confirmed it. */
  readonly parksWith: string | undefined
}

export interface ForEachPorts {
  /** Of all loops of the run, as far as the function has seen their entries. */
  readonly progress: { done: number; total: number }
  transact<Result>(name: string, page: Page<Result>): Promise<Result>
}

export interface Loop {
  readonly name: string
  readonly actor: Actor
  readonly index: string
  readonly match: unknown
  readonly body: (actor: Taken<Actor>, tx: Transaction) => unknown
}

/** Throws a `TypeError` at once for an invalid index or range. */
export function forEach(ports: ForEachPorts, loop: Loop): Promise<ForEachResult> {
  const { interval } = findQuery(loop.actor, loop.index, loop.match, {})
  return listKeys(ports, loop).then(keys => applyToAll(ports, loop, interval, keys))
}

async function listKeys({ progress, transact }: ForEachPorts, loop: Loop): Promise<string[]> {
  const { name, actor, index, match } = loop
  const keys = new Set<string>()
  let bytes = 0
  let after: string | undefined
  do {
    const page = await transact<{ keys: string[]; next: string | undefined }>(`${name} keys`, {
      maxItems: forEachLimits.listedPage,
      async body(tx, limit) {
        const found = await tx.findUnvalidated(actor, index, match, { after, limit })
        return {
          keys: [...new Set(found.map(({ key }) => key))].filter(key => !keys.has(key)),
          next: found.next,
        }
      },
      progressAfter: result => ({ ...progress, total: progress.total + (result?.keys.length ?? 0) }),
      parksWith: `the ${actor.type} cannot be listed. Correct the cause, or cancel the run`,
    })
    for (const key of page.keys) keys.add(key)
    progress.total += page.keys.length
    bytes += jsonBytes(page.keys)
    if (keys.size > forEachLimits.actors || bytes > forEachLimits.keyBytes)
      throw new Impossible(
        `forEach ${name}: the range has more than ${forEachLimits.actors} ${actor.type}, or their keys exceed ${forEachLimits.keyBytes} bytes; none was changed. Use smaller ranges, each in a child workflow`,
      )
    after = page.next
  } while (after !== undefined)
  return [...keys]
}

async function applyToAll(
  { progress, transact }: ForEachPorts,
  loop: Loop,
  interval: Interval,
  keys: readonly string[],
): Promise<ForEachResult> {
  const result = { done: 0, skipped: 0, failed: [] as { key: string; message: string }[] }
  const { failed } = result
  for (let at = 0; at < keys.length; ) {
    const [from, key] = [at, keys[at] as string]
    const isAtLimit = failed.length > 0 && failed.length % forEachLimits.failures === 0
    try {
      const { items, done } = await transact<Applied>(loop.name, {
        maxItems: Math.min(forEachLimits.appliedPage, keys.length - from),
        body: (tx, count) => applyTo(tx, loop, interval, keys.slice(from, from + count)),
        progressAfter: page => ({ ...progress, done: progress.done + (page?.items ?? 1) }),
        parksWith: isAtLimit
          ? `${failed.length} ${loop.actor.type} have failed, and so does ${key.slice(0, workflowLimits.errorLength)}. Correct the cause, use skip to allow ${forEachLimits.failures} more, or cancel the run`
          : undefined,
      })
      result.done += done
      result.skipped += items - done
      at += items
    } catch (error) {
      if (!(error instanceof StepFailed)) throw error
      // The function may return the failures, and the size of its result is limited.
      failed.push({ key, message: error.message.slice(0, workflowLimits.errorLength).toWellFormed() })
      at += 1
    }
    progress.done += at - from
  }
  return result
}

interface Applied {
  readonly items: number
  readonly done: number
}

/** [WF30] The bodies run one after another, because concurrent ones that read and write a shared actor would lose updates. */
async function applyTo(
  tx: Drafts,
  { actor, index, body }: Loop,
  interval: Interval,
  keys: readonly string[],
): Promise<Applied> {
  let done = 0
  for (const draft of await Promise.all(keys.map(key => tx.currentDraft(actor, key)))) {
    const { key, rowKey: row, row: kept } = draft
    if (!requirePositions(draft.actor, index, { row, kept }, key).some(one => contains(interval, one)))
      continue
    await body({ ...tx.get(actor, key), key } as Taken<Actor>, tx)
    done += 1
    const pause = tx.pace.pause()
    if (pause !== undefined) await pause
  }
  return { items: keys.length, done }
}

/** [WF31] The sizes of a worker's next pages, by their label. Replays do not depend on them. */
export class PageSizes {
  readonly #sizes = new Map<string, number>()

  next(label: string, { maxItems }: Page): number {
    return Math.min(maxItems, this.#sizes.get(label) ?? maxItems)
  }

  /** A page that is too large fails again after each increase, so the size grows more slowly than it shrinks. */
  record(label: string, items: number, hasCommitted: boolean): void {
    const size = hasCommitted ? 1.25 * (this.#sizes.get(label) ?? Number.POSITIVE_INFINITY) : items / 2
    this.#sizes.set(label, Math.ceil(size))
  }
}
