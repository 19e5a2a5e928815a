/** [DB15] A line on every live page while runs are parked or stuck. */
import { isApplication } from '@synod/cluster/overview'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { counted } from '../components/numbers.ts'
import { Sign } from '../components/sign.tsx'
import { useView } from '../feed/index.ts'
import { useTimeSelection } from '../time-selection/selection.ts'

export function SagaNotice(): ReactNode {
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
      {stuck > parked && <span>{counted(stuck - parked, `${noun} is`, `${noun}s are`)} stuck.</span>}
      {/* Only the Actors page lists the stuck runs that are not parked. */}
      {noun !== 'saga' && stuck === parked ? (
        <Link to="/workflows" search={({ win }) => ({ win, state: 'parked' })} className={linkStyle}>
          Show {noun}s
        </Link>
      ) : (
        <Link
          to="/actors/{-$node}/{-$type}/{-$name}"
          params={{ node: undefined, type: undefined, name: undefined }}
          search={before => ({ ...before, of: 'sagas', saga: undefined })}
          className={linkStyle}
        >
          Show {noun}s
        </Link>
      )}
    </div>
  )
}
