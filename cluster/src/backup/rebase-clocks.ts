/** Changes the values that a copy of a group takes from another one, whose clock shows another time. */
import type { GroupCopy } from '@synod/actors'
import type { Json } from '@synod/runtime/protocol'

/** A value as it is in a group whose clock shows so much more than that of its former one. */
export type Carried = (value: Json, laterMs: number) => Json

/** What is needed of the command by which a group takes rows. */
interface Adopt {
  readonly type: string
  readonly timeMs: number
  readonly rows: readonly (readonly [kind: string, name: string, row: { readonly value: Json }])[]
}

export function carrying(copy: GroupCopy, carried: Carried) {
  const later = ({ rows, timeMs }: Adopt) => {
    const laterMs = copy.position.timeMs - timeMs
    return rows.map(([kind, name, row]) => [
      kind,
      name,
      kind === 'v' ? { ...row, value: carried(row.value, laterMs) } : row,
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
      copy.apply(command.type === 'adopt' ? { ...command, rows: later(command) } : command),
    edit: copy.edit.bind(copy),
  }
}
