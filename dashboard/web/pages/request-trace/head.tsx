/** What was asked and how it ended, the stories beside it, and the way to try it again. */
import { Link, useNavigate } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { Story } from '../../../shared/request-trace/request-trace.ts'
import { Button } from '../../components/button.tsx'
import { useReport } from '../../components/report.tsx'
import { readView } from '../../feed/index.ts'
import { RunAgainMenu } from './run-again.tsx'
import { remarksOf, titleOf } from './title.ts'

interface Props {
  readonly story: Story
  /** Why there is no news of it. */
  readonly problem: string | undefined
}

export function Head({ story, problem }: Props): ReactNode {
  const { transaction, traceId, missing } = story
  return (
    <div className="flex flex-wrap items-start gap-x-6 gap-y-2">
      <div className="min-w-[min(100%,580px)] flex-1">
        <h1 className="truncate text-title" title={titleOf(story)}>
          {titleOf(story)}
        </h1>
        <p className="flex flex-wrap gap-x-3 text-ink2">
          <code className="font-code">{transaction ?? traceId}</code>
          {story.phases.length > 0 && <span>{remarksOf(story)}</span>}
          {problem !== undefined && <span className="truncate text-warntext">{problem}</span>}
          {missing.length > 0 && (
            <span className="text-warntext">Incomplete: records of {missing.join(' and ')} are missing</span>
          )}
        </p>
      </div>
      <div className="flex flex-wrap gap-2 pt-0.5">
        <Beside story={story} to="previous" words="Previous" />
        <Beside story={story} to="next" words="Next" />
        <Link
          to="/traces/{-$trace}"
          params={{ trace: traceId }}
          className="flex h-[26px] items-center rounded-control border border-edge px-2.5 font-medium hover:border-ink"
        >
          Show spans
        </Link>
        <RunAgainMenu story={story} />
      </div>
    </div>
  )
}

interface BesideProps {
  readonly story: Story
  readonly to: 'previous' | 'next'
  readonly words: string
}

function Beside({ story: { traceId, beganAt }, to, words }: BesideProps): ReactNode {
  const report = useReport()
  const navigate = useNavigate()
  const open = async () => {
    const { trace, at } = await readView('beside', { trace: traceId, at: beganAt, to })
    await navigate({
      to: '/transactions/$id',
      params: { id: trace },
      search: ({ win }) => ({ win, at: Math.round(at) }),
      state: true,
    })
  }
  return <Button onClick={() => report(open)}>{words}</Button>
}
