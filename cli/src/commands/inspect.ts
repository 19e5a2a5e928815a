/** `cluster inspect`: one actor's view of itself, its timers and its rows. */

import { suggestion } from '@synod/cluster/config/suggestions.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import type { ActorSummary } from '@synod/runtime/host'
import { askOne, refuseUnknownGroup } from '../admin-client/ask-nodes.ts'
import type { FoundCluster } from '../admin-client/find-cluster.ts'
import { usageError } from '../program/command.ts'
import { queryCommand } from '../program/query-command.ts'
import { refuseUnknownType } from './actors.ts'

export const inspect = queryCommand<object, unknown>({
  examples: ['inspect n2/acceptor/stock.0', 'inspect n1/session/main'],
  define: command => command.argument('<actor>', 'actor address (node/type/name), as listed by `actors`'),
  async fetch(found, _options, [actor = '']) {
    const [node, type, ...name] = actor.split('/')
    if (node === undefined || type === undefined || name.length === 0) {
      throw usageError(`${actor} is not node/type/name, for example n2/acceptor/stock.0`)
    }
    const path = `/inspect/${encodeURIComponent(type)}/${encodeURIComponent(name.join('/'))}`
    try {
      return await askOne<unknown>(found, node, path)
    } catch (error) {
      if (error instanceof Failure) await refuseUnknown(found, { node, type, name: name.join('/') })
      throw error
    }
  },
  show: seen => JSON.stringify(seen, null, 2),
})

interface Named {
  readonly node: string
  readonly type: string
  readonly name: string
}

/** Says which part of the name is wrong, if that can be found out. */
async function refuseUnknown(found: FoundCluster, { node, type, name }: Named): Promise<void> {
  const all = await askOne<readonly ActorSummary[]>(found, node, '/actors')
  refuseUnknownType(type, all)
  // An actor that exists once per node is called main. The others have the name of their group.
  const isOfGroup = all.every(actor => actor.type !== type || !actor.id.endsWith('/main'))
  if (isOfGroup) await refuseUnknownGroup(found, name)
  const names = all.flatMap(actor => (actor.type === type ? [actor.id.slice(type.length + 1)] : []))
  if (names.includes(name)) return
  const problem = `${node} has no ${type} called ${JSON.stringify(name)}`
  throw usageError(`${problem}; ${suggestion(name, names)}`)
}
