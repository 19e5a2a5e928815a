/** The two tabs of the node list and of a node's page. The URL holds the selection. */
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { useFilters } from '../../hooks/filters.ts'
import { RuntimeActors } from './runtime-actors.tsx'

const tabs = [
  { tab: undefined, title: 'Overview' },
  { tab: 'actors', title: 'Runtime actors' },
] as const

/** `children` is the overview. Without `node`, the other tab lists the actors of all nodes. */
export function Tabs({
  node,
  children,
}: {
  readonly node?: string
  readonly children: ReactNode
}): ReactNode {
  const [{ tab: selected }] = useFilters('/nodes/{-$node}')
  return (
    <>
      <nav aria-label="Sections" className="mt-1 mb-3 flex gap-5 leading-6">
        {tabs.map(({ tab, title }) => (
          <Link
            key={title}
            to="."
            search={({ at, from, to }) => ({ at, from, to, tab })}
            aria-current={tab === selected ? 'page' : undefined}
            activeOptions={{ explicitUndefined: true }}
            className={tab === selected ? 'font-semibold' : 'underline underline-offset-2'}
          >
            {title}
          </Link>
        ))}
      </nav>
      {selected === 'actors' ? <RuntimeActors node={node} /> : children}
    </>
  )
}
