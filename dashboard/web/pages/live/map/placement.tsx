/** Which nodes replicate each group, and which shards the group stores. A compact map has no room for this. */
import { isDown, type Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { inDisplayOrder } from '../../../components/display-order.ts'
import { GroupDot } from '../../../components/groups.tsx'
import { GroupLink, ShardsOf } from '../../nodes/group-cells.tsx'
import { partsOf } from './node-box.tsx'

const roleNames = { leads: 'leader', follows: 'follower', votes: 'voter' } as const

export function Placement({ overview }: { readonly overview: Overview }): ReactNode {
  const nodes = inDisplayOrder(overview.nodes).map(id => ({
    id,
    down: isDown(overview, id),
    parts: partsOf(overview, id),
  }))
  return (
    <div className="min-w-0 grow basis-80 overflow-x-auto">
      <table aria-label="Replica placement" className="w-full text-left">
        <caption className="caption-bottom pt-1 text-left text-ink3 text-label">
          Filled dot: leader. Ring: follower. ×: the node is down.
          {Object.values(overview.nodes).some(node => node.readReplica) && ' R: read replica.'}
        </caption>
        <thead>
          <tr className="border-rule2 border-b text-ink2 text-label *:font-normal">
            <th scope="col">Group</th>
            {nodes.map(({ id }) => (
              <th key={id} scope="col" className="px-1 text-center">
                {id}
              </th>
            ))}
            <th scope="col" className="pl-3">
              Stores
            </th>
          </tr>
        </thead>
        <tbody>
          {Object.keys({ ...overview.groups, ...overview.replicaSets }).map(group => (
            <tr key={group} className="h-[26px] border-rule border-b">
              <th scope="row" className="font-normal">
                <GroupLink group={group} />
              </th>
              {nodes.map(({ id, down, parts }) => {
                const part = parts.find(({ name }) => name === group)
                const isLearner = overview.nodes[id]?.readReplica !== undefined
                return (
                  <td key={id}>
                    {part && (
                      <span
                        role="img"
                        aria-label={down ? 'down' : isLearner ? 'read replica' : roleNames[part.role]}
                        className="flex justify-center text-bad"
                      >
                        {down ? (
                          '×'
                        ) : isLearner ? (
                          <span className="text-ink2">R</span>
                        ) : (
                          <GroupDot place={part.place} role={part.role} />
                        )}
                      </span>
                    )}
                  </td>
                )
              })}
              <td className="pl-3 text-ink2">
                <ShardsOf group={group} overview={overview} />
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}
