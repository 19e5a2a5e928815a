import { Link, useRouterState } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { useView } from '../feed/index.ts'
import { isCurrent, livePaths, noParams, pagesFor } from './pages.ts'
import { State } from './state.tsx'

export function Header(): ReactNode {
  const { value } = useView('overview')
  const path = useRouterState({ select: ({ location }) => location.pathname })
  const isOfStory = useRouterState({ select: ({ location }) => location.state.isOfStory === true })
  return (
    <header className="flex shrink-0 flex-wrap items-center gap-x-4 border-rule border-b px-6 max-[480px]:pt-2">
      <span className="font-semibold text-lead">Synod</span>
      <span
        className={`whitespace-nowrap font-code text-ink3 ${path === '/' ? 'max-[1400px]:hidden' : 'max-[1550px]:hidden'}`}
      >
        {value?.cluster}
      </span>
      <nav
        aria-label="Pages"
        className="flex flex-wrap gap-x-3.5 pl-3 max-[1400px]:gap-x-[11px] max-[1400px]:pl-0"
      >
        {pagesFor(value, path).map(page => {
          const { path: own, to, title } = page
          const isHere = isCurrent(page, path)
          return (
            <Link
              key={own}
              to={to}
              params={noParams}
              search={({ at, from, to }) => (isOfStory || livePaths.includes(own) ? {} : { at, from, to })}
              aria-current={isHere ? 'page' : undefined}
              className={`flex h-[43px] items-center border-b-2 max-[700px]:h-8 ${isHere ? 'border-ink font-semibold text-ink' : 'border-transparent text-ink2 hover:text-ink'}`}
            >
              {title}
            </Link>
          )
        })}
      </nav>
      <State isLarge={path === '/'} />
    </header>
  )
}
