/** Rebases the timestamps in rows that a restore moves between groups, whose clocks differ. */
import type { GroupCopy } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'

/** Converts a value for a group whose clock is `offsetMs` ahead of its former group's. */
export type RebaseValue = (value: Json, offsetMs: number) => Json

/** The relevant fields of the command by which a group adopts rows. */
interface Adopt {
  readonly type: string
  readonly timeMs: number
  readonly rows: readonly (readonly [kind: string, name: string, row: { readonly value: Json }])[]
}

export function withRebasedClocks(copy: GroupCopy, rebase: RebaseValue) {
  const rebasedRows = ({ rows, timeMs }: Adopt) => {
    const offsetMs = copy.position.timeMs - timeMs
    return rows.map(([kind, name, row]) => [
      kind,
      name,
      kind === 'v' ? { ...row, value: rebase(row.value, offsetMs) } : row,
    ])
  }
  return {
    group: copy.group,
    get store() {
      return copy.store
    },
    get position() {
      return copy.position
    },
    apply: (command: Adopt) =>
      copy.apply(command.type === 'adopt' ? { ...command, rows: rebasedRows(command) } : command),
    edit: copy.edit.bind(copy),
  }
}
