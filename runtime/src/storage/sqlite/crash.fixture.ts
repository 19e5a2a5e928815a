/** Run by crash.test.ts: commits turns until it is killed, and prints each acknowledged one. */
import { writeSync } from 'node:fs'
import { actorId } from '../../address.ts'
import { openSqlite } from './sqlite.ts'

const [folder = '', limit = ''] = process.argv.slice(2)
const store = openSqlite(folder)
const actor = actorId('acceptor', 'x')
for (let turn = store.turn() + 1; turn <= Number(limit); turn++) {
  const writes = Array.from({ length: (turn % 7) + 1 }, (_, i) => ({
    actor,
    key: `${turn}/${i}`,
    value: turn,
  }))
  store.commit(turn, writes)
  // Synchronous, so the parent reads only committed turns, and all of them except possibly the last.
  writeSync(1, `${turn}\n`)
}
store.close()
