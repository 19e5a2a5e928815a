/** Lists the fault scenarios, each with its last result. */
import { Link, useNavigate } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { ValueOf } from '../../../server/views/index.ts'
import { inDisplayOrder } from '../../components/display-order.ts'
import { timeOfDay, wholeSeconds } from '../../components/numbers.ts'
import { Head } from '../../components/panel.tsx'
import { useKeys } from '../../keys/keys.ts'

export type ScenariosView = ValueOf<'stories'>
export type ScenarioView = ScenariosView['stories'][string]

interface Props {
  readonly scenarios: ScenariosView['stories']
  readonly chosen: string
  readonly atMs: number
}

export function ScenarioList({ scenarios, chosen, atMs }: Props): ReactNode {
  const names = inDisplayOrder(scenarios)
  useScenarioKeys(names, chosen)
  return (
    <nav aria-label="Fault scenarios">
      <Head title="Fault scenarios" />
      <ul>
        {names.map(name => (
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
              {scenarios[name]?.title}
              <LastRun run={scenarios[name]?.run} atMs={atMs} />
            </Link>
          </li>
        ))}
      </ul>
    </nav>
  )
}

function useScenarioKeys(names: readonly string[], chosen: string): void {
  const navigate = useNavigate()
  const move = (by: number) => {
    const scenario = names[names.indexOf(chosen) + by]
    if (scenario !== undefined)
      void navigate({ to: '/faults/{-$story}', params: { story: scenario }, search: true })
  }
  useKeys([
    { key: 'j', words: 'next scenario', act: () => move(1) },
    { key: 'k', words: 'previous scenario', act: () => move(-1) },
  ])
}

function LastRun({ run, atMs }: { readonly run: ScenarioView['run']; readonly atMs: number }): ReactNode {
  if (run === undefined) return <span className="block font-normal text-ink3">not run yet</span>
  if (run.endedMs === undefined)
    return <span className="block">running, {wholeSeconds(atMs - run.sinceMs)}</span>
  const hasPassed = run.result === 'as expected'
  return (
    <span className={`block font-normal ${hasPassed || run.result === 'stopped' ? 'text-ink2' : 'text-bad'}`}>
      {run.result ?? 'failed'}, {timeOfDay(run.endedMs)}
    </span>
  )
}
