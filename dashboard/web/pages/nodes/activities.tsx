/** The running and paused background activities of nodes. */
import type { ReactNode } from 'react'
import type { NodeProcess } from '../../../server/nodes/nodes.view.ts'
import { Head } from '../../components/panel.tsx'
import { Sign } from '../../components/sign.tsx'
import { NodeLink } from './replication.tsx'

export function Activities({
  nodes,
}: {
  readonly nodes: readonly ({ readonly id: string } & Pick<NodeProcess, 'activities'>)[]
}): ReactNode {
  const rows = nodes.flatMap(({ id, activities = [] }) => activities.map(activity => ({ id, ...activity })))
  if (rows.length === 0) return null
  return (
    <section aria-label="Background work" className="mt-5">
      <Head title="Background work" />
      <ul>
        {rows.map(({ id, name, owner, paused, detail }) => (
          <li key={`${id} ${owner} ${name}`} className="flex flex-wrap items-center gap-x-3 py-1">
            {nodes.length > 1 && <NodeLink node={id} />}
            <span className="font-semibold">{name}</span>
            {owner !== '' && <span className="font-code text-ink2">{owner}</span>}
            <span className="flex items-center gap-x-2">
              {paused !== null && <Sign level="warn" />}
              {detail}
            </span>
          </li>
        ))}
      </ul>
    </section>
  )
}
