/** `cluster promises`: the guarantees of each replication protocol, and of transactions. */
import { guarantees as promiseTable } from '@synod/cluster/config/guarantees.ts'
import type { CommandDefinition } from '../program/command.ts'
import { printRows } from '../program/output.ts'

export const promises: CommandDefinition = {
  examples: ['promises', 'promises --json'],
  define(command) {
    command.option('--json', 'print JSON').action(({ json }: { json?: true }) => {
      const rows = promiseTable()
      printRows(rows, json, [
        { title: 'scope', value: row => row.about },
        { title: 'status', value: row => row.status },
        { title: 'guarantee', value: row => row.promise },
      ])
    })
  },
}
