/** One fault scenario: its question, its steps, and the button that runs it. */
import { Link } from '@tanstack/react-router'
import { type ReactNode, useState } from 'react'
import { Button } from '../../components/button.tsx'
import { Command } from '../../components/command.tsx'
import { durationText } from '../../components/numbers.ts'
import { useReport } from '../../components/report.tsx'
import { Choice } from '../../components/sentence.tsx'
import { useWhyNot } from '../../feed/access.ts'
import { act, useView } from '../../feed/index.ts'
import { closeTo, deathsIn } from '../live/takeover/deaths.ts'
import type { ScenarioView } from './scenario-list.tsx'
import { type Step, Steps } from './steps.tsx'

interface Props {
  readonly name: string
  readonly scenario: ScenarioView
  /** Why the scenario cannot run now. */
  readonly why: string | undefined
}

export function ScenarioPanel({ name, scenario, why }: Props): ReactNode {
  const { title, question, run } = scenario
  const [seconds, setSeconds] = useState(scenario.seconds)
  const report = useReport()
  const whyNot = useWhyNot()
  const isRunning = run !== undefined && run.endedMs === undefined
  const isDefault = seconds === scenario.seconds
  return (
    <section aria-label={title}>
      <h2 className="font-semibold text-figure">{title}</h2>
      <p className="mt-0.5 mb-2 text-ink2">{question}</p>
      <Steps steps={stepsOf(scenario)} />
      <RunResult run={run} />
      <div className="mt-4 flex flex-wrap items-center gap-2 pb-4">
        {isRunning ? (
          <Button
            kind="main"
            disabled={whyNot !== undefined}
            title={whyNot}
            onClick={() => report(() => act('DELETE', '/api/stories'))}
          >
            Stop and clear faults
          </Button>
        ) : (
          <Button
            kind="main"
            disabled={why !== undefined}
            title={why}
            onClick={() => report(() => act('POST', `/api/stories/${name}`, isDefault ? {} : { seconds }))}
          >
            {run === undefined ? 'Run scenario' : 'Run scenario again'}
          </Button>
        )}
        {run !== undefined && <TimelineLink run={run} />}
        {why !== undefined && !isRunning && <span className="text-ink2">{why}</span>}
        {seconds !== undefined && why === undefined && (
          <span className="ml-1 text-ink2">
            with faults for{' '}
            <Choice label="Duration" value={seconds} options={durations} choose={setSeconds} />
          </span>
        )}
        <span className="ml-auto">
          <Command command={`cluster story ${name}${isDefault ? '' : ` --seconds ${seconds}`}`} />
        </span>
      </div>
    </section>
  )
}

function stepsOf({ steps, run }: ScenarioView): readonly Step[] {
  return Object.entries(steps)
    .toSorted(([one], [other]) => Number(one) - Number(other))
    .map(([id, step]): Step => {
      const { expected, seen, state = 'waiting', atMs, tookMs = 0 } = step
      const isTimed = atMs !== undefined && run !== undefined
      return { id, words: expected, seen, state, afterMs: isTimed ? atMs + tookMs - run.sinceMs : undefined }
    })
}

type Run = NonNullable<ScenarioView['run']>

function RunResult({ run }: { readonly run: Run | undefined }): ReactNode {
  if (run?.endedMs === undefined) return null
  const { endedMs, sinceMs, result, problem } = run
  const isBad = result !== 'as expected' && result !== 'stopped'
  const words = {
    'as expected': 'Scenario passed',
    'not as expected': 'Unexpected result',
    stopped: 'Stopped',
  }
  return (
    <p className={`mt-3 ${isBad ? 'text-bad' : ''}`} role="status">
      <span className="font-semibold">{result === undefined ? 'Scenario failed' : words[result]}</span>
      {problem === undefined ? ` after ${durationText(endedMs - sinceMs)}.` : `: ${problem}`}
    </p>
  )
}

const marginMs = 2_000

function TimelineLink({ run: { sinceMs, endedMs } }: { readonly run: Run }): ReactNode {
  const range = endedMs === undefined ? {} : { from: sinceMs - marginMs, to: endedMs + marginMs }
  const { value: past } = useView('past', range)
  const death = past && deathsIn(past).find(({ fromMs }) => fromMs >= sinceMs)
  return (
    <Link
      to="/score"
      search={death === undefined ? range : closeTo(death)}
      className="flex h-[26px] items-center rounded-control border border-edge px-2.5 font-medium hover:border-ink"
    >
      Show in timeline
    </Link>
  )
}

const durations = [
  { value: 5, words: '5 s' },
  { value: 20, words: '20 s' },
  { value: 60, words: '1 min' },
  { value: 600, words: '10 min' },
  { value: 3_600, words: '1 h' },
]
