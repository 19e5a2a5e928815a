/** Keeps a table of rooms for each group that this member leads, for as long as a process uses it. */
import type { Environment } from '../../model/environment.ts'
import type { Group } from '../groups.ts'
import type { RoomsQuery, RoomsResponse } from './room-protocol.ts'
import { RoomTable, tableTickMs } from './room-table.ts'

const tables = new WeakMap<Group, RoomTable>()

/** A leader that has lost its majority may already have a successor. */
function holdsRooms({ replica }: Group): boolean {
  return replica.leads && replica.hasLeader
}

/** Undefined if another member must respond. */
export function exchangeRooms(
  group: Group,
  query: RoomsQuery,
  environment: Environment,
): RoomsResponse | undefined {
  if (!holdsRooms(group)) return undefined
  const known = tables.get(group)
  const table = known ?? new RoomTable(environment.unique())
  if (known === undefined) void keep(group, table, environment)
  return table.exchange(query)
}

async function keep(group: Group, table: RoomTable, environment: Environment): Promise<void> {
  tables.set(group, table)
  do {
    await environment.sleep(tableTickMs)
    table.onTick()
  } while (holdsRooms(group) && !table.isEmpty)
  tables.delete(group)
}
