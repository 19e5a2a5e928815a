/** `cluster actors`: every actor of every node, and what it is there for. */

import { suggestion } from '@synod/cluster/config/suggestions.ts'
import type { ActorRow } from '@synod/cluster/node/admin/purposes.ts'
import type { ActorSummary } from '@synod/runtime/host'
import { answered, askAll, type NodeAnswer, nodeNamed, problems } from '../admin-client/ask-nodes.ts'
import { usageError } from '../program/command.ts'
import { table } from '../program/output.ts'
import { type QueryCommandOptions, queryCommand } from '../program/query-command.ts'

interface Options extends QueryCommandOptions {
  readonly node?: string
  readonly type?: string
}

export const actors = queryCommand<Options, readonly NodeAnswer<readonly ActorRow[]>[]>({
  examples: ['actors', 'actors --type learner', 'actors --node n2 --json'],
  define: command =>
    command
      .option('--node <node>', 'only actors on this node')
      .option('--type <type>', 'only actors of this type'),
  async fetch(found, { node, type }) {
    const nodes = node === undefined ? found.nodes : [nodeNamed(found, node)]
    const responses = await askAll<readonly ActorRow[]>({ ...found, nodes }, '/actors')
    if (type === undefined) return responses
    const all = answered(responses).flatMap(one => one.answer)
    if (all.length > 0) refuseUnknownType(type, all)
    return responses.map(one =>
      'answer' in one ? { ...one, answer: one.answer.filter(actor => actor.type === type) } : one,
    )
  },
  show(seen) {
    const rows = answered(seen).flatMap(({ id, answer }) => answer.map(actor => ({ node: id, actor })))
    const body = table(rows, [
      { title: 'actor', value: ({ node, actor }) => `${node}/${actor.id}` },
      { title: 'status', value: ({ actor }) => actor.status },
      { title: 'mailbox', right: true, value: ({ actor }) => actor.mailbox },
      { title: 'handled', right: true, value: ({ actor }) => actor.handled },
      { title: 'restarts', right: true, value: ({ actor }) => actor.restarts },
      { title: 'purpose', value: ({ actor }) => actor.purpose },
      { title: 'last error', value: ({ actor }) => actor.lastError },
    ])
    return problems(seen) + body
  },
})

export function refuseUnknownType(type: string, all: readonly ActorSummary[]): void {
  const known = [...new Set(all.map(actor => actor.type))]
  if (known.includes(type)) return
  const problem = `there are no actors of type ${JSON.stringify(type)}`
  throw usageError(`${problem}; ${suggestion(type, known)}`)
}
