/** What a command without the application's code can know about a deployed actor type. */

import { historyIn } from '../../../upgrade/recorded-defaults.ts'
import { Counter } from './counter.ts'
import { type Actor, actor as defineActor } from './definition.ts'
import { EarlierDefaults, type VersionDefaults } from './earlier-defaults.ts'
import type { Start } from './field-history.ts'
import { type InitialStateRecord, initialStateOf } from './initial-state.ts'
import { loadVersions, withDefinition } from './recorded-defaults.ts'
import { declaredBy } from './shapes.ts'

/** A definition with the recorded fields, counters and version. It has no schema, bounds, steps or collections. */
export function recordedActor(type: string, { latest, version }: InitialStateRecord, overrides = {}): Actor {
  const unbounded = Object.entries(latest.counters).map(([name, initial]) => [
    name,
    new Counter(Number(initial), { min: Number.MIN_SAFE_INTEGER }),
  ])
  const state = { ...latest.fields, ...Object.fromEntries(unbounded), ...overrides }
  return defineActor({ type, version, state: () => state, on: {} }) as unknown as Actor
}

/** It reads the rows of its own version as the deployed code does, but accepts any type in the `untyped` fields. */
export function recordedReader(
  type: string,
  record: InitialStateRecord,
  versions: readonly VersionDefaults[],
  untyped: readonly string[],
): Actor {
  const { optional = [] } = versions.find(({ version }) => version === record.version) ?? {}
  const { columns } = historyIn(versions)
  const open = untyped.filter(name => Object.hasOwn(record.latest.fields, name))
  const overrides = [...optional.map(name => [name, undefined]), ...open.map(name => [name, null])]
  const actor = recordedActor(type, record, Object.fromEntries(overrides))
  return withRecord(columns ? { ...actor, hasExternalSchema: true, columns } : actor, versions)
}

export function startOf(actor: Actor, isClient: boolean): Start {
  return { actor, declared: declaredBy(actor, initialStateOf(actor)), isClient }
}

/** The copy of a module's definition that reads rows as it would after a start, with the pairs that it would add (SC14). */
export function asStarted(actor: Actor, versions: readonly VersionDefaults[]): Actor {
  return withRecord(actor, withDefinition(versions, startOf(actor, false)))
}

function withRecord(actor: Actor, versions: readonly VersionDefaults[]): Actor {
  const copy = { ...actor, earlierDefaults: new EarlierDefaults() }
  loadVersions(copy, versions)
  return copy
}
