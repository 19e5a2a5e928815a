/**
 * For searches: the addresses and settings of a Paxos actor never change while it runs. Once frozen, all its states can
 * share them.
 */
import type { ActorType, AnyActorType } from '@synod/runtime/protocol'
import type { Host } from '../../../actors/src/replicated/machine-host.ts'

interface Searched {
  readonly place: object
  readonly host?: Host
}

export function inPlace(type: ActorType<Searched, unknown, unknown>): AnyActorType {
  return {
    ...type,
    start(start, rows, out) {
      const state = type.start(start, rows, out)
      freeze(state.place)
      normalize(state)
      return state
    },
    receive(state, event, out) {
      type.receive(state, event, out)
      normalize(state)
    },
  }
}

export function freeze<T>(value: T): T {
  if (typeof value === 'function') Object.freeze(value)
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value
  Object.freeze(value)
  for (const part of Object.values(value)) freeze(part)
  return value
}

/**
 * The store of a replica holds functions without state, which all copies can share. Its statistics are reset, because
 * they would distinguish equal states.
 */
function normalize({ host }: Searched): void {
  if (host === undefined) return
  const { store } = host
  store.fileReads = 0
  store.cache.hits = 0
  store.cache.misses = 0
  for (const { definition } of store.indexes?.all ?? []) freeze(definition)
  for (const { listener } of store.tables.values()) freeze(listener)
}
