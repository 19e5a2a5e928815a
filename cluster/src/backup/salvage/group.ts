/** The state and the log of one group in a stopped node's folder, as far as they are intact (../SPEC.md, BU70 to BU74). */
import {
  assignments,
  type CheckpointMeta,
  decodeBatch,
  defaultReplication,
  doubtfulItems,
  type GroupConfig,
  GroupCopy,
  logName,
  lostRows,
  machineOf,
  pointerRow,
  reconcileShard,
  replicaType,
  replications,
  type ShardMap,
  type StateMachine,
  type StatePointer,
  scannedMeta,
  scannedRows,
} from '@synod/actors'
import { actorId, type DamageReport, type DamageScan, encode, type LostRange } from '@synod/runtime/protocol'
import { Failure } from '../../process/failure.ts'
import { describeLosses, type KeyspaceModel } from './losses.ts'
import type { StoppedNode } from './stopped-node.ts'

export interface SalvagedGroup {
  readonly copy: GroupCopy
  /** The log entries that follow the copy. */
  readonly values: readonly Uint8Array[]
  /** Of the last log entry. 0 if it is unknown. */
  readonly lastMs: number
  readonly damage: readonly string[]
  readonly isEmpty: boolean
}

interface Source {
  readonly stopped: StoppedNode
  readonly map: ShardMap
  readonly config: GroupConfig
  readonly machine: StateMachine
  readonly model: KeyspaceModel | undefined
}

interface ScannedFile extends DamageReport {
  readonly scan: DamageScan
  readonly meta: CheckpointMeta | undefined
}

type Position = GroupCopy['position']
/** An old folder may have only the slot. */
type Pointer = StatePointer & Partial<CheckpointMeta>

const origin: Position = { slot: 0, index: 0, timeMs: 0, digest: 0 }
const everything: readonly LostRange[] = [{ from: '', to: undefined }]

export function salvageGroup(
  stopped: StoppedNode,
  map: ShardMap,
  config: GroupConfig,
  model: KeyspaceModel | undefined,
): SalvagedGroup {
  const source: Source = { stopped, map, config, machine: machineOf(map, config), model }
  const copy = stopped.clusterVersion === undefined ? undefined : stopped.group(config.group, source.machine)
  return copy ? withLog(source, copy) : fromDamagedFiles(source)
}

function logAfter(
  { stopped, config }: Source,
  members: GroupConfig | undefined,
  slot: number,
): readonly Uint8Array[] {
  const log = replications[config.protocol ?? defaultReplication]
  if (log?.stored === undefined) throw new Failure(`${config.group}: its log cannot be read`)
  return log.stored(stopped.storage.rows(actorId(log.log, logName(members ?? config))), slot)
}

function withLog(source: Source, copy: GroupCopy, members?: GroupConfig): SalvagedGroup {
  // The node may have missed the last change of members.
  const present = source.machine.groupIn?.(copy.store, copy.group) ?? members
  const { slot } = copy.position
  const values = logAfter(source, present, slot)
  const last = values.at(-1) ?? logAfter(source, present, slot - 1).at(-1)
  const lastMs = last === undefined ? 0 : decodeBatch(last).wallMs
  return { copy, values, lastMs, damage: [], isEmpty: copy.store.size + values.length === 0 }
}

function fromDamagedFiles(source: Source): SalvagedGroup {
  const { stopped, machine, config } = source
  const { group } = config
  const pointer = stopped.storage.rows(actorId(replicaType, group)).get(pointerRow) as Pointer | undefined
  const file = bestFile(source, pointer)
  const durableSlot = Math.max(pointer?.applied ?? 0, file?.meta?.applied ?? 0)
  const replayed = withLog(source, new GroupCopy(group, machine, origin))
  if (replayed.values.length >= Math.max(durableSlot, 1)) return replayed
  // In a folder without state files, `node.db` holds the state.
  const segments = file || pointer ? undefined : stopped.group(group, machine)
  if (segments && segments.position.slot > 0)
    return { ...withLog(source, segments), damage: [`${group}: any of its rows may be missing or outdated`] }

  const position = file?.meta
    ? { ...file.meta, slot: file.meta.applied }
    : inferredPosition(source, file, pointer)
  const copy = new GroupCopy(group, machine, position, stopped.scratch.create(group))
  for (const rows of file ? scannedRows(file.scan) : []) copy.add(encode(rows))
  copy.complete([])
  const found = withLog(source, copy, pointer?.group)
  const isEmpty =
    copy.store.size === 0 && found.values.every(value => decodeBatch(value).commands.length === 0)
  const damage: string[] = []
  if (file?.isVerified === false)
    damage.push(`${group}: the state file does not match its digest, so any of its rows may be outdated`)
  if (position.slot + found.values.length < durableSlot)
    damage.push(`${group}: the state file is outdated, and all writes after its last checkpoint are lost`)
  const lost = file ? lostRows(file.lost) : everything
  const knowsVersions = (file?.meta ?? pointer)?.index !== undefined
  if (lost.length === 0 && knowsVersions) return { ...found, damage }
  damage.push(...replayOverLosses(source, found, lost, knowsVersions))
  return { ...found, values: [], damage, isEmpty }
}

/** [BU73] Returns the description of the losses. */
function replayOverLosses(
  { map, model }: Source,
  { copy, values }: SalvagedGroup,
  lost: readonly LostRange[],
  knowsVersions: boolean,
): readonly string[] {
  const commands = values.flatMap(value => decodeBatch(value).commands)
  copy.edit(store => reconcileShard(store, assignments(map).get(copy.group), commands))
  for (const value of values) copy.next(value)
  model?.reconcile(copy, lost)
  return describeLosses(
    copy.group,
    map,
    lost,
    doubtfulItems(knowsVersions ? lost : everything, commands),
    model,
  )
}

/** The file that the pointer names. If `node.db` is damaged, the one with the latest checkpoint. */
function bestFile({ stopped, config }: Source, pointer: Pointer | undefined): ScannedFile | undefined {
  const trustsPointer = stopped.clusterVersion !== undefined
  let best: ScannedFile | undefined
  let bestSlot = -1
  for (const [name, scan] of stopped.scans(config.group)) {
    const own = name === pointer?.name ? pointer : undefined
    if (trustsPointer && own === undefined) continue
    let report = scan.step()
    while (report === undefined) report = scan.step()
    const meta = scannedMeta<CheckpointMeta>(scan)
    if (trustsPointer && meta !== undefined && meta.id !== own?.id) continue
    // An unfinished transfer lacks rows without any sign of damage.
    if (meta === undefined && report.lost.length === 0) continue
    const slot = (meta ?? own)?.applied ?? 0
    if (slot > bestSlot) [best, bestSlot] = [{ ...report, scan, meta }, slot]
  }
  return best
}

/** Without its header, a file is at the pointer's position, or later if its rows have higher versions (RP23). */
function inferredPosition(
  source: Source,
  file: ScannedFile | undefined,
  pointer: Pointer | undefined,
): Position {
  let { applied: slot = 0, index, timeMs = 0, digest = 0 } = pointer ?? {}
  let maxVersion = 0
  for (const rows of file ? scannedRows(file.scan) : []) {
    for (const [, , row] of rows) {
      const fields = row as { readonly version?: number; readonly timeMs?: number } | null
      maxVersion = Math.max(maxVersion, fields?.version ?? 0)
      timeMs = Math.max(timeMs, fields?.timeMs ?? 0)
    }
  }
  index ??= maxVersion
  for (const value of logAfter(source, pointer?.group, slot)) {
    if (index >= maxVersion) break
    index += decodeBatch(value).commands.length
    slot++
  }
  return { slot, index: Math.max(index, maxVersion), timeMs, digest }
}
