/** Judges a backup: one consistent cut through all groups, so it need not wait until a cluster is at rest. */
import { type GroupCopy, shopKeyspaces, valuesIn } from '@synod/actors'
import type { GroupStates } from '@synod/cluster/backup/group-states.ts'
import { checkConservation } from './conservation.ts'
import type { Finding } from './finding.ts'
import { checkLocks } from './locks.ts'
import { checkRows, emptyReading, readRow } from './shop-data.ts'
import type { GroupView, MemberAudit } from './snapshot.ts'

export function judgeBackup({ begin, groups }: GroupStates): Finding[] {
  const copies = [...groups.values()]
  const views = copies.map(viewOf)
  const readings = shopKeyspaces
    .filter(keyspace => keyspace in begin.map.keyspaces)
    .map(keyspace => {
      const reading = emptyReading(keyspace)
      for (const { store } of copies) {
        for (const [key, value] of valuesIn(store, keyspace)) readRow(reading, { key, value })
      }
      return reading
    })
  const findings = [checkConservation(views, []), checkLocks(views, 0)]
  return readings.length === 0 ? findings : [...findings, checkRows(readings)]
}

function viewOf(copy: GroupCopy): GroupView {
  const audit = copy.audit() as MemberAudit
  return { group: copy.group, members: [audit.node], audits: [audit], silent: [] }
}
