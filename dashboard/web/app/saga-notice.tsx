/** [DB15] A line on every live page while sagas are parked or stuck. */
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

function Counts(): ReactNode {
  const { parked = 0, stuck = 0 } = useView('sagas', { limit: 0 }).value ?? {}
  if (stuck === 0) return null
  return (
    <div role="status" className="flex shrink-0 flex-wrap items-center gap-x-2 bg-warnwash px-6 py-1.5">
      <Sign level="warn" />
      {parked > 0 && <span>{counted(parked, 'saga is', 'sagas are')} parked, waiting for an operator.</span>}
      {stuck > parked && <span>{counted(stuck - parked, 'saga is', 'sagas are')} stuck.</span>}
      <Link
        to="/actors/{-$node}/{-$type}/{-$name}"
        params={{ node: undefined, type: undefined, name: undefined }}
        search={before => ({ ...before, of: 'sagas', saga: undefined })}
        className="font-semibold underline underline-offset-2"
      >
        Show sagas
      </Link>
    </div>
  )
}
