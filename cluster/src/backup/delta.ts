/**
 * A _delta_ is the first backup of a timeline that continues the current point of its prefix (SPEC.md, BU100 to BU102).
 * Instead of the data, it names a base: an earlier backup and a number of its segments. A `fork` frame then repeats what the
 * restore did to the groups, so the log of the new timeline can be replayed after that of its parent.
 */
import { randomUUID } from 'node:crypto'
import { statSync } from 'node:fs'
import { basename } from 'node:path/posix'
import { isDeepStrictEqual } from 'node:util'
import { directoryGroup, type ShardMap } from '@synod/actors'
import type { RestoredTimeline } from '../config/history.ts'
import { type BackupFrame, type Begin, type DeltaBase, encodeFrame } from './format.ts'
import { restoredVersion, type StagedBackup } from './restore.ts'
import { inheritedSegments, maxDeltaDepth } from './scheduled/schedule.ts'
import { isScheduledName } from './segments.ts'
import { nextSecond } from './time-format.ts'
import { versionFloor } from './timeline.ts'

export interface Delta {
  /** The running node adds its own settings. */
  readonly begin: Begin
  readonly frames: readonly BackupFrame[]
  /** By group: the slot after which the log of the new timeline starts. */
  readonly slots: Readonly<Record<string, number>>
}

/** Undefined if the timeline did not start from the restore point that was read. */
export type DeltaFactory = (timeline: RestoredTimeline) => Delta | undefined

/** A parent delta with less log is copied instead of referenced, so short-lived processes do not lengthen the chain. */
const maxCopiedBytes = 64 << 10

/** Observes the frames of the restored backup, without those of its base. */
export class DeltaBuilder {
  #header: Begin | undefined
  #segments = 0
  #slots: Record<string, number> = {}
  #copied: BackupFrame[] | undefined
  #copiedBytes = 0

  readonly add = (frame: BackupFrame): void => {
    if (frame.type === 'begin') {
      this.#header = frame
      this.#copied = frame.base && []
    } else if (frame.type === 'segment') this.#segments++
    else if (frame.type === 'group') this.#slots[frame.group] = frame.cut
    else if (frame.type === 'fork') this.#slots = { ...frame.slots }
    else if (frame.type === 'moment')
      for (const [group, [slot]] of Object.entries(frame.cuts)) this.#slots[group] = slot
    if (frame.type === 'log' || frame.type === 'fork') this.#copy(frame)
  }

  /** Undefined unless the restore has left the groups exactly as a replay does, and one key can read the whole chain. */
  finish(
    file: string,
    staged: StagedBackup,
    map: ShardMap,
    recipients: readonly string[] | undefined,
  ): DeltaFactory | undefined {
    const header = this.#header
    if (header === undefined || !isScheduledName(file)) return undefined
    const groups = staged.groups.filter(({ config }) => config.group !== directoryGroup)
    const isUnchanged =
      isDeepStrictEqual(placementOf(header.map), placementOf(map)) &&
      groups.every(({ config, position }) => position.slot === this.#slots[config.group])
    if (!isUnchanged || staged.keys.size > 0 || !isDeepStrictEqual(header.recipients, recipients))
      return undefined
    const copied = this.#copied
    const base: DeltaBase = (copied && header.base) ?? {
      name: basename(file),
      segments: this.#segments,
      depth: (header.base?.depth ?? 0) + 1,
      fullBackupMs: header.base?.fullBackupMs ?? header.madeMs,
      chainSegments: this.#segments + inheritedSegments(header.base),
      dataBytes: groups.reduce((sum, { path }) => sum + statSync(path).size, 0),
    }
    if (base.depth > maxDeltaDepth) return undefined
    // `countFrom` uses one slot.
    const slots = Object.fromEntries(groups.map(({ config, position }) => [config.group, position.slot + 1]))
    const { highestVersion, begin, enabledTokens } = staged
    return timeline => {
      if (timeline.restorePoint !== begin.id || header.level !== restoredVersion(header, timeline.takeover))
        return undefined
      // The token table of a new timeline counts its versions from 1 again.
      const tokens = begin.tokens && { tokens: { ...begin.tokens, version: 0, enabled: enabledTokens } }
      return {
        begin: { ...begin, ...tokens, id: randomUUID(), madeMs: nextSecond(timeline.startedMs), base },
        frames: [
          ...(copied ?? []),
          { type: 'fork', slots, versionFloor: versionFloor(highestVersion, timeline) },
        ],
        slots,
      }
    }
  }

  #copy(frame: BackupFrame): void {
    if (this.#copied === undefined) return
    this.#copiedBytes += encodeFrame(frame).length
    if (this.#copiedBytes > maxCopiedBytes) this.#copied = undefined
    else this.#copied.push(frame)
  }
}

function placementOf({ epoch, groups, keyspaces, registers, ended }: ShardMap): unknown {
  return JSON.parse(JSON.stringify({ epoch, groups, keyspaces, registers, ended }))
}
