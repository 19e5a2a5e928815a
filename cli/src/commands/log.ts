/** `cluster log`: the chosen log of a group. */
import type { GroupLog } from '@synod/actors'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { answered, askAll, askOne, nodeNamed, refuseUnknownGroup } from '../admin-client/ask-nodes.ts'
import type { FoundCluster } from '../admin-client/find-cluster.ts'
import { within } from '../program/arguments.ts'
import { usageError } from '../program/command.ts'
import { colour } from '../program/output.ts'
import { type QueryCommandOptions, queryCommand } from '../program/query-command.ts'

interface Options extends QueryCommandOptions {
  readonly from?: number
  readonly to?: number
  readonly limit?: number
  readonly node?: string
}

/** The largest number of slots in one answer of a node. */
const maxSlots = 1000

export const log = queryCommand<Options, GroupLog>({
  examples: ['log kv.0', 'log orders.0 --from 100 --to 120', 'log directory --node n3 --json'],
  define: command =>
    command
      .argument('<group>', 'replication group, as listed by `groups`')
      .option('--from <slot>', 'first slot', within(1))
      .option('--to <slot>', 'last slot', within(1))
      .option('--limit <n>', 'number of most recent slots to show (default: 20)', within(1, maxSlots))
      .option('--node <node>', 'read from the replica on this node'),
  async fetch(found, { from, to, limit, node }, [group = '']) {
    if (from !== undefined && to !== undefined && from > to)
      throw usageError(`--from ${from} is after --to ${to}`)
    if (node !== undefined) nodeNamed(found, node)
    const query = new URLSearchParams()
    for (const [name, value] of Object.entries({ from, to, limit }))
      if (value !== undefined) query.set(name, String(value))
    const path = `/log/${encodeURIComponent(group)}?${query}`
    try {
      return await (node === undefined
        ? fromAnyMember(found, group, path)
        : askOne<GroupLog>(found, node, path))
    } catch (error) {
      if (error instanceof Failure) await refuseUnknownGroup(found, group)
      throw error
    }
  },
  show(seen) {
    const lines = seen.slots.map(slot => {
      const head =
        colour.bold(`${slot.slot}`.padStart(8)) +
        colour.dim(`  ${slot.ballot}  ${new Date(slot.wallMs).toISOString()}`)
      const mark = slot.chosen ? '' : colour.yellow('  not known to be committed')
      const commands = slot.commands.map(command => `            ${brief(command)}`)
      return [head + mark, ...(commands.length === 0 ? [colour.dim('            no-op')] : commands)].join(
        '\n',
      )
    })
    return [`committed up to slot ${seen.chosen}; compacted up to ${seen.base}`, ...lines].join('\n')
  },
})

async function fromAnyMember(found: FoundCluster, group: string, path: string): Promise<GroupLog> {
  const responses = await askAll<GroupLog>(found, path)
  const longest = answered(responses).toSorted((a, b) => b.answer.chosen - a.answer.chosen)[0]
  if (longest !== undefined) return longest.answer
  const problem = responses.map(one => ('problem' in one ? one.problem : '')).find(text => text !== '')
  throw new Failure(problem ?? `no node has a replica of group ${group}`, exitCode.failed)
}

const longestLine = 160
function brief(command: unknown): string {
  const text = JSON.stringify(command)
  return text.length <= longestLine ? text : `${text.slice(0, longestLine)}…`
}
