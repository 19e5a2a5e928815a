/** [SC16] Tries definitions on as many of their rows as a start has time for. The reads protect the other rows. */
import { constraintKeys, entriesOfRecord } from '@synod/actors'
import { Unavailable } from '@synod/cluster/client/errors.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import { pageLimits } from '@synod/cluster/node/routes/actor-messages.ts'
import { errorMessage } from '@synod/runtime/protocol'
import { Pace, type TimeSlicer } from '../budget/time-slices.ts'
import { isDefinedByMember, recordRows, typeRecordOf } from '../calls/version-record.ts'
import type { Actor } from '../model/actors/definition.ts'
import { initialStateOf, sampleDelayMs } from '../model/actors/initial-state.ts'
import { keyspace, rowKey } from '../model/actors/keys.ts'
import type { Row } from '../model/actors/row.ts'
import { RowCheck } from '../model/actors/row-check.ts'
import { declaredBy } from '../model/actors/shapes.ts'
import { stepsOf } from '../model/actors/steps.ts'
import { UnreadableState } from '../model/actors/unreadable.ts'
import type { Caller } from '../model/environment.ts'
import type { StoredConstraint } from '../model/indexes/constraints.ts'
import { uniqueIndexesOf } from '../model/indexes/markers.ts'
import type { ListPorts } from '../queries/sources.ts'
import { seekRows } from '../queries/stored-rows.ts'
import { memberDefinitions, versionsInUse } from './members.ts'

export interface StartupPorts {
  readonly lists: ListPorts
  readonly slicer: TimeSlicer
  /** A reader is a client that cannot write. */
  readonly role: 'member' | 'client' | 'reader'
  readonly log: Log
}

export interface ScanOutcome {
  readonly actor: Actor
  readonly check: RowCheck
  readonly refusals: readonly string[]
  readonly warnings: readonly { readonly code: string; readonly message: string }[]
}

interface Scan {
  readonly actor: Actor
  readonly check: RowCheck
  /** `partial`: it has ended early, because further rows could not have caused a refusal. */
  phase: 'scanning' | 'partial' | 'complete'
  after?: string | undefined
  rows: number
  unreadable?: string
}

/** For all types together. With the reads and writes of the records, a start then takes less than 5 seconds longer. */
const scanTimeoutMs = 4_500
const progressIntervalMs = 1_000
const requestTimeoutMs = 2_000

export async function scanAtStartup(
  ports: StartupPorts,
  actors: readonly Actor[],
  caller: Caller,
): Promise<ScanOutcome[]> {
  const { environment } = ports.lists.store
  const scans = await Promise.all(actors.map(actor => prepare(ports, actor, caller)))
  const dueAt = environment.nowMs() + scanTimeoutMs
  const pace = new Pace(ports.slicer)
  let reportAt = environment.nowMs() + progressIntervalMs
  // The types take turns, so that a large one leaves time for the others.
  const queue = scans.filter(({ phase }) => phase === 'scanning')
  for (let scan = queue.shift(); scan !== undefined && environment.nowMs() < dueAt; scan = queue.shift()) {
    await scanPage(ports, scan, pace, dueAt).catch((error: unknown) => {
      if (!(error instanceof Unavailable) || environment.nowMs() < dueAt) throw error
    })
    if (scan.phase !== 'scanning') continue
    queue.push(scan)
    if (environment.nowMs() < reportAt) continue
    reportAt = environment.nowMs() + progressIntervalMs
    ports.log('info', `checking the stored actors of ${scan.actor.type}: ${scan.rows} so far`)
  }
  return Promise.all(scans.map(scan => outcomeOf(ports, scan)))
}

async function prepare(
  { lists: { store }, role }: StartupPorts,
  actor: Actor,
  caller: Caller,
): Promise<Scan> {
  const sample = initialStateOf(actor)
  const [records, [constraints]] = await Promise.all([
    store.readRows(recordRows(actor.type), caller),
    uniqueIndexesOf(actor).length === 0
      ? []
      : store.readRows([{ keyspace, key: constraintKeys[0] as string }], caller),
    store.environment.sleep(sampleDelayMs),
  ])
  const start = {
    actor,
    declared: declaredBy(actor, sample),
    isClient: role !== 'member' && isDefinedByMember(records),
  }
  const check = new RowCheck(
    start,
    typeRecordOf(actor, records, entriesOfRecord<StoredConstraint>(constraints?.value)),
  )
  const needsRows = role !== 'reader' && (check.needsAllRows || stepsOf(actor).length > 0)
  return { actor, check, phase: needsRows ? 'scanning' : 'partial', rows: 0 }
}

async function scanPage({ lists }: StartupPorts, scan: Scan, pace: Pace, dueAt: number): Promise<void> {
  const { actor, check, after } = scan
  const { type } = actor
  const { entries, more } = await seekRows(
    lists,
    { type, ...(after !== undefined && { after }), limit: pageLimits.max },
    { dueAt },
  )
  for (const name of check.isNew && entries.length > 0 ? check.lostCounters : []) {
    const rows = entries.map(({ key }) => ({ keyspace, key: rowKey(`${type}#${name}`, key) }))
    const found = await lists.store.readRows(rows, { dueAt })
    const owner = entries[found.findIndex(({ version }) => version !== 0)]
    if (owner !== undefined) scan.unreadable ??= check.counterError(owner.key, name).message
  }
  for (const { key, value } of entries) {
    if (scan.unreadable !== undefined) break
    if (lists.store.environment.nowMs() >= dueAt) return
    try {
      check.visit(key, value as unknown as Row)
    } catch (error) {
      // Code that has run before must start, as in a rollback. Its reads report the row.
      if (check.isNew)
        scan.unreadable =
          error instanceof UnreadableState
            ? error.message
            : `${type} ${JSON.stringify(key)} cannot be read or migrated: ${errorMessage(error)}`
    }
    scan.after = key
    scan.rows += 1
    const pause = pace.pause()
    if (pause !== undefined) await pause
  }
  if (scan.unreadable !== undefined || (more && !check.needsAllRows)) scan.phase = 'partial'
  else if (!more) scan.phase = 'complete'
}

async function outcomeOf(
  { lists, role }: StartupPorts,
  { actor, check, phase, rows, unreadable }: Scan,
): Promise<ScanOutcome> {
  const { type } = actor
  // The rows that were not visited may have any version.
  let used = role === 'reader' || unreadable !== undefined ? [] : check.changedSteps
  if (phase === 'complete' && used.length > 0) {
    const caller = (): Caller => ({ dueAt: lists.store.environment.nowMs() + requestTimeoutMs })
    const members = new Map(await memberDefinitions(lists, caller()))
    // A reload replaces the code of this member.
    if (role === 'member') members.delete(lists.groups.all[0].replica.node)
    used = await versionsInUse(lists, members, actor, used, caller())
  }
  const misfits = check.misfits(rows > 0 || phase !== 'complete', used, role === 'reader')
  const warnings = check.warnings.map(message => ({
    code: 'SYNOD_UNDECLARED_FIELD',
    message: `${type}: ${message}.`,
  }))
  if (phase === 'scanning' && check.isNew)
    warnings.push({
      code: 'SYNOD_ACTORS_UNCHECKED',
      message: `the definition of ${type} has changed, and this start had time to check only ${rows} of its actors. To check all of them, run synod app check.`,
    })
  const refusals = [
    ...misfits.map(({ message }) => `${type}: ${message}`),
    ...(unreadable === undefined ? [] : [unreadable]),
  ]
  return { actor, check, refusals, warnings }
}
