/** Reads the log of a group from all its members, without their values being chosen by all. */
import { answered, askAll, type FoundCluster, type GroupRow } from '@synod/cli'
import type { LogSlot, MemberLog } from './cells.ts'
import type { Command } from './command-lines.ts'

export type ReadLog = MemberLog<{ readonly wallMs: number; readonly commands: readonly Command[] } & LogSlot>

/** In the order of the nodes. Members that do not answer are missing. */
export async function readLog(
  found: FoundCluster,
  group: string,
  first: number,
  last: number,
  withValues: boolean,
): Promise<readonly ReadLog[]> {
  const [logs, rows] = await Promise.all([
    askAll<Pick<ReadLog, 'base' | 'slots'>>(
      found,
      `/log/${encodeURIComponent(group)}?from=${first}&to=${last}&values=${withValues}`,
    ),
    // Afterwards it has applied at least as much, so a slot never looks less done than it is.
    askAll<readonly GroupRow[]>(found, '/groups'),
  ])
  return answered(logs).flatMap(({ id, answer }) => {
    const row = answered(rows)
      .find(one => one.id === id)
      ?.answer.find(one => one.group === group)
    if (row === undefined || 'problem' in row) return []
    return [{ node: id, applied: row.applied, base: answer.base, slots: answer.slots }]
  })
}
