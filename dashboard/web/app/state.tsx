/** At the right of the header: how the cluster is, which faults are active, and the way back. */
import type { FaultView, Overview } from '@synod/cli/overview'
import { type ReactNode, useEffect } from 'react'
import { Button } from '../components/button.tsx'
import { counted, timeOfDay } from '../components/numbers.ts'
import { useReport } from '../components/report.tsx'
import { Sign } from '../components/sign.tsx'
import { useMayAct } from '../feed/access.ts'
import { act, useSilence, useView } from '../feed/index.ts'
import { useTimeSelection } from '../time-selection/selection.ts'
import { showsApplication } from './pages.ts'
import { Tools } from './tools.tsx'

/** `isLarge`: the page itself shows the verdict, so it is not repeated here. */
export function State({ isLarge }: { readonly isLarge: boolean }): ReactNode {
  const { value } = useView('overview')
  const mayAct = useMayAct()
  const hasFaults = !showsApplication(value)
  return (
    <div className="ml-auto flex max-w-full flex-wrap items-center justify-end gap-x-4 gap-y-1 py-2">
      <Tools />
      <RunningLoad />
      {!isLarge && <ShortVerdict />}
      {!isLarge && hasFaults && <span className="h-4 border-rule2 border-l" />}
      {!mayAct && value?.recorded === undefined && (
        <span
          className="text-ink2"
          title="The viewer role is read-only. For an operator sign-in link, run: synod link --role operator"
        >
          Viewer
        </span>
      )}
      {value?.recorded === undefined ? (
        hasFaults && <Faults faults={Object.values(value?.faults ?? {})} />
      ) : (
        <Recorded {...value.recorded} />
      )}
    </div>
  )
}

/** Load that a page has started. Whoever wonders about the figures finds the reason on every page. */
function RunningLoad(): ReactNode {
  const { value } = useView('load')
  const report = useReport()
  const mayAct = useMayAct()
  if (value?.order === undefined || value.sinceMs === undefined) return null
  const { order, sinceMs, state } = value
  const endsMs = sinceMs + order.seconds * 1_000
  return (
    <span className="flex items-center gap-2 whitespace-nowrap text-ink2">
      <span title={`${order.users} simulated users place up to ${order.rate} orders per second.`}>
        Load until {timeOfDay(endsMs)}
      </span>
      {mayAct && (
        <button
          type="button"
          className="h-6 underline hover:text-ink"
          disabled={state === 'stopping'}
          onClick={() => report(() => act('DELETE', '/api/load'))}
        >
          Stop
        </button>
      )}
    </span>
  )
}

/** A saved recording has no present: its pages begin at its end. */
function Recorded({ fromMs, toMs }: NonNullable<Overview['recorded']>): ReactNode {
  const { isLive, show } = useTimeSelection()
  useEffect(() => {
    if (isLive) show({ at: toMs, win: toMs - fromMs })
  }, [isLive, fromMs, toMs, show])
  return <span className="text-ink2">Saved recording</span>
}

function Faults({ faults }: { readonly faults: readonly FaultView[] }): ReactNode {
  const silence = useSilence()
  const report = useReport()
  const mayAct = useMayAct()
  const { isLive } = useTimeSelection()
  const isBroken = faults.length > 0
  // They are those of the present, so that they can always be cleared.
  const now = isLive ? '' : ' now'
  const texts = faults.map(({ text }) => text).join(', ')
  return (
    <>
      <span
        className={`max-w-52 truncate ${isBroken ? 'font-semibold text-bad' : 'text-ink2'}`}
        title={texts}
      >
        {isBroken ? `${counted(faults.length, 'fault')}${now}: ${texts}` : `No injected faults${now}`}
      </span>
      <Button
        kind={isBroken ? 'danger' : 'plain'}
        disabled={!isBroken || silence !== undefined || !mayAct}
        title={mayAct ? undefined : 'The viewer role is read-only.'}
        onClick={() => report(() => act('DELETE', '/api/faults?wait=true'))}
      >
        Clear injected faults
      </Button>
    </>
  )
}

function ShortVerdict(): ReactNode {
  const { isLive, query } = useTimeSelection()
  const { value } = useView('overview', query)
  const silence = useSilence()
  if (silence !== undefined) {
    return (
      <span className="flex items-center gap-1.5 font-semibold text-warntext">
        <Sign level="warn" /> Last update {silence} s ago
      </span>
    )
  }
  if (value === undefined) return null
  const { level, headline } = value.verdict
  const colour = { fine: 'text-ink', warn: 'text-warntext', bad: 'text-bad' }[level]
  return (
    <span className={`flex items-center gap-1.5 whitespace-nowrap font-semibold ${colour}`}>
      <Sign level={level} /> {isLive ? '' : `At ${timeOfDay(value.atMs)}: `}
      {headline.replace(/\.$/, '')}
    </span>
  )
}
