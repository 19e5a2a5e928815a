/** Which shards of a group changed most, over the last five minutes. */
import type { ReactNode } from 'react'
import type { HeatView } from '../../../server/groups/heat.view.ts'
import { lookOf } from '../../components/groups.tsx'
import { digits, timeOfDay } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'

interface Props {
  readonly group: string
  readonly place: number
}

export function HeatMap({ group, place }: Props): ReactNode {
  const { query } = useTimeSelection()
  const news = useView('heat', { group, ...query })
  return (
    <section aria-label="Shard activity" className="mt-6">
      <h3 className="font-semibold">
        Shard activity<span className="ml-4 font-normal text-ink2">writes per shard, over 5 minutes</span>
      </h3>
      {news.value === undefined && news.problem !== undefined ? (
        <p className="mt-2 text-ink3">{news.problem}</p>
      ) : (
        <ViewBoundary news={news} reading="Loading recordings" lines={3}>
          {heat => <Heat heat={heat} colour={lookOf(place).colour} />}
        </ViewBoundary>
      )}
    </section>
  )
}

function Heat({ heat, colour }: { readonly heat: HeatView; readonly colour: string }): ReactNode {
  const { shards, keyspaces, fromMs, stepMs } = heat
  const rows = Object.entries(shards)
  if (rows.length === 0) return <Empty title="This group stores the shard map and no application keys." />
  const maxCount = Math.max(1, ...rows.flatMap(([, counts]) => counts))
  const total = (counts: readonly number[]) => counts.reduce((sum, count) => sum + Math.max(0, count), 0)
  const all = rows.reduce((sum, [, counts]) => sum + total(counts), 0)
  const hottest = rows.toSorted(([, one], [, other]) => total(other) - total(one))[0]?.[0]
  return (
    <div className="mt-2">
      {rows.map(([shard, counts], row) => {
        const isFirst = keyspaces[shard] !== keyspaces[rows[row - 1]?.[0] ?? '']
        const share = all === 0 ? 0 : total(counts) / all
        return (
          <div key={shard} className={`flex items-center ${isFirst && row > 0 ? 'mt-2' : ''}`}>
            <span className="w-16 shrink-0 font-semibold">{isFirst && keyspaces[shard]}</span>
            <Steps
              counts={counts}
              maxCount={maxCount}
              colour={colour}
              label={`Shard ${shard}: ${digits(total(counts))} writes`}
            />
            <span className="w-40 shrink-0 truncate pl-3 text-ink2 text-label">
              {shard === hottest && share > 0 ? (
                <>
                  shard <span className="font-code text-ink">{shard}</span> {Math.round(share * 100)}%
                </>
              ) : (
                `shard ${shard}`
              )}
            </span>
          </div>
        )
      })}
      <p className="mt-1 flex justify-between pr-40 pl-16 text-ink2 text-label">
        <span>{timeOfDay(fromMs)}</span>
        <span>{timeOfDay(fromMs + stepMs * (rows[0]?.[1].length ?? 0))}</span>
      </p>
    </div>
  )
}

interface StepsProps {
  readonly counts: readonly number[]
  readonly maxCount: number
  readonly colour: string
  readonly label: string
}

/** The more changes, the stronger. A time that nobody recorded stays empty. */
function Steps({ counts, maxCount, colour, label }: StepsProps): ReactNode {
  return (
    <svg
      viewBox={`0 0 ${counts.length} 1`}
      preserveAspectRatio="none"
      className="h-3 min-w-0 flex-1"
      role="img"
      aria-label={label}
    >
      <title>{label}</title>
      {counts.map((count, step) =>
        count < 0 ? null : (
          <rect
            // biome-ignore lint/suspicious/noArrayIndexKey: a step has no other name
            key={step}
            x={step}
            width="1.02"
            height="0.92"
            fill={colour}
            opacity={0.12 + 0.88 * (count / maxCount)}
          />
        ),
      )}
    </svg>
  )
}
