import type { GroupView, MemberAudit } from './snapshot.ts'

/** The members whose rows could be counted: none changed meanwhile. */
export function counted({ audits }: GroupView): readonly MemberAudit[] {
  return audits.filter(({ stateHash }) => stateHash !== null)
}

/**
 * The replica of a group that has applied the most commands. The others follow it. Undefined if its rows could not be
 * counted.
 */
export function latest(view: GroupView): MemberAudit | undefined {
  const newest = Math.max(...view.audits.map(({ applied }) => applied))
  return counted(view).find(({ applied }) => applied === newest)
}
