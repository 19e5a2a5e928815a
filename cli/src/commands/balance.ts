/** `cluster balance`: the work and the bytes of each node, and what moves next. */
import { setTimeout as pause } from 'node:timers/promises'
import { clusterLine } from '@synod/cluster/config/command.ts'
import type { Balance, BalanceOrder } from '@synod/cluster/node/shards/balance.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { listed, size } from '@synod/cluster/text/format.ts'
import { Option } from 'commander'
import { measuredWithinMs, orderAny } from '../admin-client/ask-nodes.ts'
import type { FoundCluster } from '../admin-client/find-cluster.ts'
import { presentMap } from '../admin-client/move-shard.ts'
import { overviewOf } from '../admin-client/observer.ts'
import { print, table } from '../program/output.ts'
import { type QueryCommandOptions, queryCommand } from '../program/query-command.ts'

type Options = QueryCommandOptions & Partial<Record<BalanceOrder['mode'], true>>

const modes = {
  now: 'rebalance immediately, even with little load or data',
  off: 'disable automatic rebalancing',
  on: 'move leaders and shards automatically after ten minutes of imbalance',
} as const
const lookMs = 250
/** The balancer waits for nodes that are away. */
const patienceMs = 120_000

export const balance = queryCommand<Options, Balance>({
  examples: ['balance', 'balance --now', 'balance --off'],
  define(command) {
    for (const [mode, meaning] of Object.entries(modes))
      command.addOption(
        new Option(`--${mode}`, meaning).conflicts(Object.keys(modes).filter(other => other !== mode)),
      )
  },
  async fetch(found, options) {
    const mode = (['now', 'off', 'on'] as const).find(one => options[one])
    if (mode !== undefined) await orderAny(found, '/balance', { mode } satisfies BalanceOrder)
    if (mode === 'now') await follow(found, options.json === true ? () => undefined : print)
    return orderAny(found, '/balance?fresh=true', undefined, 'GET', measuredWithinMs)
  },
  show({ mode, nodes, next, says, hot }) {
    const rows = table(nodes, [
      { title: 'node', value: row => row.node },
      { title: 'load', right: true, value: row => `${row.work}/s` },
      { title: 'data', right: true, value: row => size(row.bytes) },
      { title: 'leader of', value: row => row.leads.join(' ') || undefined },
      {
        title: 'follower of',
        value: row => row.groups.filter(one => !row.leads.includes(one)).join(' ') || undefined,
      },
    ])
    const lines = [rows, '', says, ...hot]
    if (next !== null)
      lines.push(
        `${mode === 'on' ? 'If the imbalance lasts ten minutes' : 'Next'}: ${next}. To rebalance now: ${clusterLine('balance', '--now')}`,
      )
    if (mode === 'off')
      lines.push(`Automatic rebalancing is off. To enable it: ${clusterLine('balance', '--on')}`)
    return lines.join('\n')
  },
})

/** Resolves when the balancer has nothing more to do. Throws `Failure` if it stands still. */
async function follow(found: FoundCluster, say: (line: string) => void): Promise<void> {
  const said = new Set<string>()
  for (let [last, sinceMs] = [0, 0]; ; await pause(lookMs)) {
    const map = await presentMap(found)
    if (map.balance !== 'now' && !map.moves && !map.phases) return
    for (const { shard, group } of map.moves ?? []) {
      const line = `moving shard ${shard} to group ${group} on ${listed(map.groups[group]?.members.toSorted() ?? [])}`
      if (!said.has(line)) say(line)
      said.add(line)
    }
    if (map.epoch !== last) [last, sinceMs] = [map.epoch, performance.now()]
    if (performance.now() - sinceMs < patienceMs) continue
    const { verdict } = await overviewOf(found)
    throw new Failure(
      `rebalancing is stalled and resumes automatically when all nodes are available. ${verdict.reason}`,
    )
  }
}
