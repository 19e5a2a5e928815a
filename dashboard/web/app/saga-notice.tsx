/** A line on every live page while runs are parked or stuck, because they wait indefinitely. */
import { displayedState, isApplication } from '@synod/cli/overview'
import { printable } from '@synod/cluster/printable'
import { Link } from '@tanstack/react-router'
import { type ReactNode, useState } from 'react'
import { counted, digits, durationText } from '../components/numbers.ts'
import { Sign } from '../components/sign.tsx'
import { ViewBoundary } from '../components/view-boundary.tsx'
import { useView } from '../feed/index.ts'
import { runId } from '../pages/workflows/run-parts.tsx'
import { useTimeSelection } from '../time-selection/selection.ts'

export function RunNotice(): ReactNode {
  const { isLive } = useTimeSelection()
  const { value: overview } = useView('overview')
  if (!isLive || overview === undefined || overview.recorded !== undefined) return null
  return isApplication(overview) && <Counts />
}

const sampleSize = 20
const linkStyle = 'font-semibold underline underline-offset-2'

function Counts(): ReactNode {
  const {
    parked = 0,
    stuck = 0,
    sagas = [],
  } = useView('sagas', { limit: sampleSize, state: 'stuck' }).value ?? {}
  const [isOpen, setOpen] = useState(false)
  if (stuck === 0) return null
  const [first] = sagas
  const isUniform = sagas.length >= stuck && sagas.every(({ kind }) => kind === first?.kind)
  const noun = (isUniform && first?.kind) || 'run'
  return (
    <div role="status" className="flex shrink-0 flex-wrap items-center gap-x-2 bg-warnwash px-6 py-1.5">
      <Sign level="warn" />
      {parked > 0 && (
        <span>{counted(parked, `${noun} is`, `${noun}s are`)} parked, waiting for an operator.</span>
      )}
      {stuck > parked && (
        <span>
          {counted(stuck - parked, `${noun} has`, `${noun}s have`)} made no progress for over a minute.
        </span>
      )}
      {stuck === parked ? (
        <Link to="/workflows" search={{ state: 'parked' }} className={linkStyle}>
          Show {noun}s
        </Link>
      ) : (
        <>
          <button type="button" aria-expanded={isOpen} className={linkStyle} onClick={() => setOpen(!isOpen)}>
            {isOpen ? 'Hide' : 'Show'} {noun}s
          </button>
          {isOpen && <StuckRuns />}
        </>
      )}
    </div>
  )
}

/** The Workflows page filters by state, and a run can be stuck in several states. */
function StuckRuns(): ReactNode {
  const news = useView('sagas', { state: 'stuck' })
  return (
    <div className="wrap-anywhere max-h-36 w-full overflow-y-auto leading-6">
      <ViewBoundary news={news} reading="Loading runs" lines={1}>
        {({ sagas, total, warnings }) => (
          <ul aria-label="Runs without progress">
            {sagas.map(run => (
              <li key={runId(run)}>
                <Link to="/workflows" search={{ run: runId(run) }} className={linkStyle}>
                  {run.type} {printable(run.key)}
                </Link>{' '}
                has made no progress for {durationText(run.stalledMs)}, and is {displayedState(run)} at{' '}
                {printable(run.waitingFor)}
              </li>
            ))}
            {total > sagas.length && <li>and {digits(total - sagas.length)} more</li>}
            {warnings.length > 0 && <li>The list is incomplete: {warnings.join('; ')}</li>}
          </ul>
        )}
      </ViewBoundary>
    </div>
  )
}
