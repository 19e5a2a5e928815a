/** Reads the stored state of one actor, without running a method or a timer. */

import { DefiniteError, Unavailable } from '@synod/cluster/client/errors.ts'
import type { Found, OnKey } from '@synod/cluster/client/optimistic-retry.ts'
import type { AgeBound } from '@synod/cluster/client/read-options.ts'
import { ageBoundOf, type ReadOptions, readRules } from '@synod/cluster/client/read-options.ts'
import { optionCheck } from '@synod/cluster/config/unknown-options.ts'
import type { ReadAdmission } from '../calls/large-states.ts'
import { loadDefaults } from '../calls/version-record.ts'
import type { Actor, Methods } from '../model/actors/definition.ts'
import { checkKey, rowKey } from '../model/actors/keys.ts'
import {
  countersOf,
  counterValues,
  isStoredPart,
  rowsOf,
  stateWithCounters,
  storedCounters,
} from '../model/actors/stored-actor.ts'
import type { Caller } from '../model/environment.ts'
import type { Listed, ReadResult } from '../model/reads.ts'
import type { Store } from '../store/store.ts'

const countersPerRead = 500
const checkOptions = optionCheck<ReadOptions>('read', readRules)

export async function readState<On extends Methods, State extends object>(
  store: Store,
  reads: ReadAdmission,
  actor: Actor<On, State>,
  key: string,
  options: ReadOptions,
  caller: Caller,
): Promise<ReadResult<State>> {
  checkKey(actor.type, key)
  checkOptions(options)
  const bound = ageBoundOf(options)
  const loading = loadDefaults(store, actor, caller)
  if (loading !== undefined) await loading
  const kind = (bound?.maxAgeMs ?? 0) === 0 ? 'linearizable' : 'stale'
  const stored = await reads.run(rowKey(actor.type, key), kind, caller, () =>
    store.readWithin(actor, key, bound, caller),
  )
  return { state: stateWithCounters(actor, key, stored), ageMs: stored.ageMs } as ReadResult<State>
}

/** [SN6] An actor exists if its state or one of its counters is stored. */
export async function exists(
  store: Pick<Store, 'readRows'>,
  actor: Actor,
  key: string,
  caller: Caller,
): Promise<boolean> {
  checkKey(actor.type, key)
  const found = await store.readRows(rowsOf(actor, key), caller)
  return found.some(isStoredPart)
}

/** The rows of as many leading keys as fit into one response of a member. */
export async function readLeading(
  read: (keys: readonly OnKey[]) => Promise<readonly Found[]>,
  keys: readonly OnKey[],
): Promise<readonly Found[]> {
  try {
    return await read(keys)
  } catch (error) {
    // A read of valid keys is refused only for its size.
    if (keys.length === 1 || !(error instanceof DefiniteError) || error instanceof Unavailable) throw error
    return readLeading(read, keys.slice(0, Math.ceil(keys.length / 4)))
  }
}

/** Completes listed states in place, and raises the page's age to that of the counters. */
export async function addCounters(
  store: Pick<Store, 'readRowsWithin'>,
  actor: Actor,
  page: readonly Listed<object>[] & { ageMs?: number | undefined },
  bound: AgeBound | undefined,
  caller: Caller,
): Promise<void> {
  const names = countersOf(actor)
  const actorsPerRead = Math.ceil(countersPerRead / names.length)
  for (let from = 0; from < page.length && names.length > 0; from += actorsPerRead) {
    const actors = page.slice(from, from + actorsPerRead)
    const { values: found, ageMs } = await store.readRowsWithin(
      actors.flatMap(({ key }) => rowsOf(actor, key).slice(1)),
      bound,
      caller,
    )
    if (page.ageMs !== undefined) page.ageMs = Math.max(page.ageMs, ageMs)
    for (const [at, { key, state }] of actors.entries()) {
      const own = found.slice(at * names.length, (at + 1) * names.length)
      Object.assign(state, counterValues(actor, key, storedCounters(actor, own), true))
    }
  }
}
