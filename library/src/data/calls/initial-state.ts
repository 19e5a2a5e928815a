/** [AP82, SC1] Records the initial state and the defaults of each type at startup, and reports the changes that affect unstored actors. */
import type { Operation } from '@synod/actors'
import { Refused } from '@synod/cluster/client/errors.ts'
import { type Attempt, type Found, untilCommitted } from '@synod/cluster/client/optimistic-retry.ts'
import { checkValueSizes } from '@synod/cluster/client/size-limits.ts'
import { historyIn } from '../../upgrade/recorded-defaults.ts'
import type { Actor } from '../model/actors/definition.ts'
import { only } from '../model/actors/earlier-defaults.ts'
import {
  compare,
  type InitialState,
  type InitialStateRecord,
  initialStateKey,
  initialStateOf,
  sampleDelayMs,
  varyingFields,
  withUniqueIndexes,
} from '../model/actors/initial-state.ts'
import { versionsToRecord } from '../model/actors/recorded-defaults.ts'
import { declaredBy } from '../model/actors/shapes.ts'
import type { StepSample } from '../model/actors/step-samples.ts'
import type { Caller } from '../model/environment.ts'
import { decodeRecord, encodeRecord } from '../model/values/tags.ts'
import { valuesEqual } from '../model/values/value.ts'
import type { Store } from '../store/store.ts'
import {
  isDefinedByMember,
  recordedVersions,
  recordRows,
  type VersionRecord,
  versionRecordOf,
  versionRecordPrefix,
} from './version-record.ts'

const maxReportedFields = 10

export type Records = readonly [initialState: Found, versions: Found]

interface Start {
  readonly actor: Actor
  /** An earlier evaluation of its initial state. */
  readonly sample: InitialState
  readonly isClient: boolean
  readonly samples?: readonly StepSample[] | undefined
}

export interface InitialStateCheck {
  readonly actors: readonly Actor[]
  /** [SC2] A client only adds fields to the types that a member has defined. */
  readonly isClient: boolean
  /** [SC10] What the steps of a definition have returned during its check. */
  samplesOf(actor: Actor): readonly StepSample[] | undefined
  report(message: string): void
}

export async function checkInitialStates(
  store: Store,
  { actors, isClient, samplesOf, report }: InitialStateCheck,
  caller: Caller,
): Promise<void> {
  const starts = actors.map(actor => ({
    actor,
    sample: initialStateOf(actor),
    isClient,
    samples: samplesOf(actor),
  }))
  const hasRows = async (start: string): Promise<boolean> =>
    (await store.scan(start, undefined, caller, 1)).entries.length > 0
  // It must describe the time before the first record is written.
  let hasOlderData: Promise<boolean> | undefined
  await store.environment.sleep(sampleDelayMs)
  const check = async (start: Start): Promise<Attempt<undefined>> => {
    const found = (await store.read(recordRows(start.actor.type), caller)) as Records
    if (isClient && isDefinedByMember(found)) {
      return { result: undefined, operations: planClientStart(start, found, report) }
    }
    hasOlderData ??= hasRows('').then(async hasData => hasData && !(await hasRows(initialStateKey(''))))
    const { warnings, operations } = planStart(start, found, await hasOlderData)
    for (const warning of warnings) report(warning)
    return { result: undefined, operations }
  }
  await Promise.all(starts.map(start => untilCommitted(() => check(start), store.committer(caller))))
}

function planClientStart(
  { actor, sample, samples }: Start,
  [initialState, versions]: Records,
  report: InitialStateCheck['report'],
): Operation[] {
  const { version = 1 } = actor.definition
  const known = recordedVersions(initialState.value, versions.value, actor)
  const declared = declaredBy(actor, sample)
  if (known.every(entry => entry.version < version))
    report(
      `this client defines version ${version} of actor type ${actor.type}, which no member has recorded. Deploy it on the members.`,
    )
  const next = versionsToRecord(known, { actor, declared, isClient: true, samples })
  // Clients can start very often, so one that has run before writes nothing.
  if (valuesEqual(historyIn(next), historyIn(known))) return []
  const value = encodeRecord(versionRecordOf(next))
  const put: Operation = { op: 'put', ...recordRows(actor.type)[1], value, version: versions.version }
  return [put].filter(isStorable)
}

function isStorable(put: Operation): boolean {
  try {
    checkValueSizes([put])
    return true
  } catch (error) {
    if (error instanceof Refused) return false
    throw error
  }
}

function planStart(
  { actor, sample, isClient, samples }: Start,
  found: Records,
  hasOlderData: boolean,
): { readonly warnings: readonly string[]; readonly operations: Operation[] } {
  const [initialState, versions] = found
  const stored = decodeRecord<InitialStateRecord | null>(initialState.value)
  const known = recordedVersions(initialState.value, versions.value, actor)
  // A member replaces the record of a client, which may be a script with unreleased code.
  const takesOver = stored?.isFromClient === true && !isClient
  const comparison = compare(actor, sample, stored, hasOlderData, known)
  const next = takesOver ? compare(actor, sample, null, stored.mayOmit) : comparison
  const record = withUniqueIndexes(next.record, actor, stored)
  const records: readonly [InitialStateRecord, VersionRecord] = [
    isClient ? clientRecord(record, stored, varyingFields(record.latest, sample)) : record,
    versionRecordOf(
      versionsToRecord(known, { actor, declared: declaredBy(actor, sample), isClient: false, samples }),
    ),
  ]
  // [SC4] One commit replaces both rows, because the first one may have the only record of the previous version.
  const operations = recordRows(actor.type).flatMap((row, at): Operation[] => {
    const [{ value, version }, next] = [found[at] as Found, records[at] as VersionRecord]
    return valuesEqual(next, decodeRecord(value))
      ? []
      : [{ op: 'put', ...row, value: encodeRecord(next), version }]
  })
  const warnings: string[] = []
  if (comparison.changes.length > 0)
    warnings.push(
      `the initial state of actor type ${actor.type} changed: ${comparison.changes.slice(0, maxReportedFields).join(', ')}. ` +
        'Actors whose state equalled the old initial state were not stored, and now have the new values. To keep their ' +
        'values, restore the old initial state, and set the new values in a method. alwaysStore: true protects later writes.',
    )
  // The record of the initial state has each default twice, but only the other one decides whether a definition fits.
  const omitted = operations.filter(put => !isStorable(put))
  const lacksVersions = omitted.some(put => 'key' in put && put.key.startsWith(versionRecordPrefix))
  if (lacksVersions || (omitted.length > 0 && record.mayOmit))
    warnings.push(
      `the defaults of actor type ${actor.type} are too large to record, so later changes are not fully checked. ` +
        'Set large values in a method instead of the initial state.',
    )
  return { warnings, operations: lacksVersions ? [] : operations.filter(put => !omitted.includes(put)) }
}

/** Clients can start very often, so another sample of a random default must not cause a write. */
function clientRecord(
  record: InitialStateRecord,
  stored: InitialStateRecord | null,
  varying: readonly string[],
): InitialStateRecord {
  const withStoredSamples = (state: InitialState, earlier: InitialState | undefined): InitialState => ({
    ...state,
    fields: { ...state.fields, ...only(earlier?.fields ?? {}, varying) },
  })
  return {
    ...record,
    accepted: withStoredSamples(record.accepted, stored?.accepted),
    latest: withStoredSamples(record.latest, stored?.latest),
    isFromClient: true,
  }
}

/** The warnings that a process would log if it started with this definition. It records nothing. */
export function previewWarnings(actor: Actor, sample: InitialState, found: Records): readonly string[] {
  // Unlike a member, a client compares with any record, including that of another client.
  return planStart({ actor, sample, isClient: true }, found, false).warnings
}
