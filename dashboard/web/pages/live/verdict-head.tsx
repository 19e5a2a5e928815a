import type { Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { Explained } from '../../components/explained.tsx'
import { timeOfDay } from '../../components/numbers.ts'
import { Sign } from '../../components/sign.tsx'
import { useSilence } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'
import { durabilityText, useIsFirstVisit } from './first-visit.ts'

/** The headline of the cluster, and its reason. */
export function VerdictHead({ overview }: { readonly overview: Overview }): ReactNode {
  const { verdict, progress, atMs } = overview
  const { isLive } = useTimeSelection()
  const silence = useSilence()
  const isFirstVisit = useIsFirstVisit()
  const isLost = silence !== undefined
  const level = isLost ? 'warn' : verdict.level
  const colour = { fine: 'text-ink', warn: 'text-warntext', bad: 'text-bad' }[level]
  return (
    <div className="min-h-[92px] pt-3" aria-live="polite">
      <h1 className={`flex items-center gap-3 text-verdict ${colour}`}>
        {level !== 'fine' && <Sign level={level} size={24} />}
        {isLost
          ? `Last update ${silence} s ago.`
          : `${isLive ? '' : `At ${timeOfDay(atMs)}: `}${verdict.headline}`}
      </h1>
      <p className="mt-1 text-ink2 text-lead">
        {isLost ? (
          'Disconnected from the cluster; reconnecting. Showing the last known state.'
        ) : (
          <Explained text={verdict.reason} />
        )}
      </p>
      {verdict.also !== undefined && !isLost && (
        <p className="mt-0.5 text-warntext">Also: {verdict.also.join(' ')}</p>
      )}
      {progress !== undefined && !isLost && <p className="mt-0.5 text-ink2">{progress}</p>}
      {isFirstVisit && <p className="mt-0.5 text-ink3">{durabilityText(overview)}</p>}
    </div>
  )
}
