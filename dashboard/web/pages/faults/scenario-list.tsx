/** All stories, with how each one ended last time. */
import { Link, useNavigate } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { ValueOf } from '../../../server/views/index.ts'
import { durationText, timeOfDay } from '../../components/numbers.ts'
import { Head } from '../../components/panel.tsx'
import { useKeys } from '../../keys/keys.ts'

export type StoriesView = ValueOf<'stories'>
export type StoryView = StoriesView['stories'][string]

interface Props {
  readonly stories: StoriesView['stories']
  readonly chosen: string
  readonly atMs: number
}

export function StoryList({ stories, chosen, atMs }: Props): ReactNode {
  useStoryKeys(
    inOrder(stories).map(([name]) => name),
    chosen,
  )
  return (
    <nav aria-label="Fault scenarios">
      <Head title="Fault scenarios" />
      <ul>
        {inOrder(stories).map(([name, story]) => (
          <li key={name} className="border-rule border-b">
            <Link
              to="/faults/{-$story}"
              params={{ story: name }}
              search
              aria-current={name === chosen || undefined}
              className={`block border-l-[3px] py-1.5 pr-2 pl-3 ${
                name === chosen ? 'border-ink bg-wash font-semibold' : 'border-transparent hover:bg-wash'
              }`}
            >
              {story.title}
              <LastRun story={story} atMs={atMs} />
            </Link>
          </li>
        ))}
      </ul>
    </nav>
  )
}

function useStoryKeys(names: readonly string[], chosen: string): void {
  const navigate = useNavigate()
  const move = (by: number) => {
    const story = names[names.indexOf(chosen) + by]
    if (story !== undefined) void navigate({ to: '/faults/{-$story}', params: { story }, search: true })
  }
  useKeys([
    { key: 'j', words: 'next scenario', act: () => move(1) },
    { key: 'k', words: 'previous scenario', act: () => move(-1) },
  ])
}

export function inOrder(stories: StoriesView['stories']): readonly (readonly [string, StoryView])[] {
  return Object.entries(stories).toSorted(([, one], [, other]) => one.place - other.place)
}

function LastRun({ story: { run }, atMs }: { readonly story: StoryView; readonly atMs: number }): ReactNode {
  if (run === undefined) return <span className="block font-normal text-ink3">not run yet</span>
  if (run.endedMs === undefined) {
    const seconds = Math.max(0, Math.floor((atMs - run.sinceMs) / 1_000))
    return <span className="block">running, {seconds === 0 ? '0 s' : durationText(seconds * 1_000)}</span>
  }
  const isFine = run.result === 'as expected'
  return (
    <span className={`block font-normal ${isFine || run.result === 'stopped' ? 'text-ink2' : 'text-bad'}`}>
      {run.result ?? 'failed'}, {timeOfDay(run.endedMs)}
    </span>
  )
}
