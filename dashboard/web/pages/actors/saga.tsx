/** One saga: its state, steps and errors, and the commands that apply. */
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { SagaView } from '../../../server/actors/saga.ts'
import type { RequestRow } from '../../../server/requests/requests.view.ts'
import { type Step, type StepState, Steps } from '../../components/steps.tsx'
import { useView } from '../../feed/index.ts'
import { RunCommands } from '../workflows/run-commands.tsx'
import { JsonText, RunLink, stepStateText } from '../workflows/run-parts.tsx'

type SagaStep = SagaView['steps'][number]

const hourMs = 3_600_000

const marks: Readonly<Record<SagaStep['state'], StepState>> = {
  pending: 'waiting',
  waiting: 'running',
  inDoubt: 'running',
  omitted: 'stopped',
  timedOut: 'stopped',
  done: 'ok',
  rejected: 'unexpected',
  compensated: 'stopped',
  skipped: 'stopped',
}
const states = {
  waiting: 'not started',
  running: 'waiting or in doubt',
  ok: 'done',
  unexpected: 'failed or parked',
  stopped: 'omitted, timed out, compensated or skipped',
} as const

interface Props {
  readonly saga: SagaView
}

export function Saga({ saga }: Props): ReactNode {
  const { type, key, summary, failure, steps, args } = saga
  const { value } = useView('requests', { about: key, lastMs: hourMs, order: 'newest' })
  const requests = Object.values(value?.requests ?? {})
    .filter(({ title }) => title.startsWith(type))
    .toSorted((one, other) => one.atMs - other.atMs)
  const lines = steps.map((step): Step => {
    const { name, state, isParked } = step
    // A call may be repeated, and its last answer counts.
    const request = requests.findLast(({ title }) => title === `${type}.${name} ${key}`)
    const endedMs = request && state !== 'inDoubt' ? request.atMs + request.tookMs : undefined
    return {
      id: name,
      words: <StepName name={name} request={request} />,
      state: isParked ? 'unexpected' : marks[state],
      seen: <StepOutcome step={step} hasRunFailed={failure !== undefined} />,
      afterMs: endedMs && endedMs - (requests[0]?.atMs ?? 0),
    }
  })
  return (
    <div className="wrap-anywhere">
      <p className={`mt-2 font-semibold ${saga.state === 'parked' ? 'text-warntext' : ''}`}>{summary}</p>
      {failure !== undefined && (
        <p className="mt-1 text-ink2">
          Failed at {failure.step}: {failure.message}
        </p>
      )}
      <RunCommands key={`${type}/${key}`} saga={saga} />
      <div className="mt-2">
        <Steps heads={['step', 'outcome']} steps={lines} states={states} />
      </div>
      {saga.isOnce !== true && (
        <p className="mt-2">
          <RunLink run={saga}>Open time chart</RunLink>
        </p>
      )}
      {args !== undefined && (
        <>
          <h3 className="mt-4 font-semibold">Arguments</h3>
          <JsonText text={args} />
        </>
      )}
    </div>
  )
}

function StepOutcome({
  step,
  hasRunFailed,
}: {
  readonly step: SagaStep
  readonly hasRunFailed: boolean
}): ReactNode {
  const { error, result } = step
  return (
    <>
      {stepStateText(step, hasRunFailed)}
      {error !== undefined && <p className="font-normal">{error}</p>}
      {result !== undefined && <p className="line-clamp-4 font-code font-normal text-ink2">{result}</p>}
    </>
  )
}

function StepName({ name, request }: { readonly name: string; readonly request: RequestRow | undefined }) {
  if (request === undefined) return name
  return (
    <Link
      to="/traces/{-$trace}"
      params={{ trace: request.trace }}
      className="underline underline-offset-2"
      title={`On ${request.node}`}
    >
      {name}
    </Link>
  )
}
