/** Keys without a log: who votes for them, and which version of each key the replicas have. */
import type { Overview, ReplicaSetView, ReplicaView } from '@synod/cli/overview'
import { canRead, canWrite, sumOfVotes, takesPart } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import type { VersionsView } from '../../../server/groups/versions.view.ts'
import { lookOf } from '../../components/groups.tsx'
import { LiveOnly } from '../../components/live-only.tsx'
import { counted, digits } from '../../components/numbers.ts'
import { Empty } from '../../components/panel.tsx'
import { ViewBoundary } from '../../components/view-boundary.tsx'
import { useView } from '../../feed/index.ts'
import { useTimeSelection } from '../../time-selection/selection.ts'

interface Props {
  readonly overview: Overview
  readonly name: string
  readonly set: ReplicaSetView
}

export function ReplicaSet({ overview, name, set }: Props): ReactNode {
  const { isLive } = useTimeSelection()
  return (
    <div className="min-w-0">
      <div className="flex flex-wrap items-center gap-x-4">
        <h2 className="text-title" style={{ color: lookOf(set.place).colour }}>
          {name}
        </h2>
        <p className="text-ink2 text-lead">
          <State overview={overview} set={set} />
        </p>
      </div>
      {isLive ? (
        <Versions overview={overview} name={name} set={set} />
      ) : (
        <LiveOnly title="Versions are available only in the live view." />
      )}
    </div>
  )
}

function State({ overview, set }: Omit<Props, 'name'>): ReactNode {
  const { read, write, eventual } = set
  if (!canWrite(overview, set)) {
    const words = canRead(overview, set) ? 'Read-only' : 'Unavailable for reads and writes'
    return <span className="font-semibold text-bad">{words}: too few replicas for a quorum.</span>
  }
  const all = sumOfVotes(set)
  const needed =
    read === write ? `${read} of ${all} votes` : `${read} of ${all} votes to read, ${write} to write`
  return (
    <>
      leaderless: each request needs {needed}.{eventual === true && ' Reads may be stale.'}
    </>
  )
}

function Versions({ overview, name, set }: Props): ReactNode {
  const news = useView('versions', { set: name })
  return (
    <section aria-label={`Versions in ${name}`} className="mt-5 min-h-60">
      <ViewBoundary news={news} reading={`Loading the replicas of ${name}`} lines={6}>
        {versions => <Grid overview={overview} set={set} versions={versions} />}
      </ViewBoundary>
    </section>
  )
}

function Grid({
  overview,
  set,
  versions: { keys },
}: Omit<Props, 'name'> & { readonly versions: VersionsView }): ReactNode {
  const names = Object.keys(keys).sort()
  const total = Math.max(0, ...Object.values(set.members).map(({ keys: own = 0 }) => own))
  const head = 'h-7 px-1 text-right font-normal'
  return (
    <>
      <table className="w-full table-fixed border-separate border-spacing-x-0.5 border-spacing-y-1.5">
        <thead>
          <tr className="text-ink2 text-label">
            <th className="w-8" />
            {names.map(key => (
              <th key={key} scope="col" title={key} className="h-7 truncate font-code font-normal">
                {key}
              </th>
            ))}
            <th scope="col" className={`${head} w-14`}>
              votes
            </th>
            <th scope="col" className={`${head} w-16`}>
              keys
            </th>
            <th scope="col" className={`${head} w-20`}>
              latest
            </th>
          </tr>
        </thead>
        <tbody>
          {Object.entries(set.members).map(([node, replica]) => (
            <tr key={node} className="h-7">
              <th scope="row" className="text-left font-semibold">
                {node}
              </th>
              {takesPart(overview, node) ? (
                names.map(key => (
                  <Version key={key} node={node} versions={keys[key] ?? {}} place={set.place} />
                ))
              ) : (
                <td colSpan={names.length} className="text-ink3">
                  {names.length > 0 && `${node} is not responding`}
                </td>
              )}
              <Figures replica={replica} isAway={!takesPart(overview, node)} />
            </tr>
          ))}
        </tbody>
      </table>
      {names.length === 0 ? (
        <Empty title="No keys yet." />
      ) : (
        <p className="mt-1 text-ink2 text-label">
          Filled: the latest version of a key. Outlined: a stale version, awaiting repair.
          {total > names.length && ` Showing the first ${names.length} of ${counted(total, 'key')}.`}
        </p>
      )}
    </>
  )
}

interface FiguresProps {
  readonly replica: ReplicaView
  readonly isAway: boolean
}

function Figures({ replica: { votes, keys, version, recovering }, isAway }: FiguresProps): ReactNode {
  return (
    <>
      <td className={`text-right ${isAway ? 'text-ink3' : recovering ? 'text-warntext' : 'font-semibold'}`}>
        {isAway ? 'offline' : recovering ? 'recovering' : votes}
      </td>
      <td className="text-right text-ink2">{keys !== undefined && digits(keys)}</td>
      <td className="text-right text-ink2">{version}</td>
    </>
  )
}

interface VersionProps {
  readonly node: string
  /** Node → version. */
  readonly versions: Readonly<Record<string, number>>
  readonly place: number
}

function Version({ node, versions, place }: VersionProps): ReactNode {
  const own = versions[node]
  const isNewest = own === Math.max(...Object.values(versions))
  const { colour } = lookOf(place)
  if (own === undefined) return <td className="text-center text-ink3">·</td>
  return (
    <td
      className="overflow-hidden text-center text-label"
      title={isNewest ? 'latest version' : 'stale version'}
      style={
        isNewest
          ? { background: colour, color: 'var(--paper)' }
          : { boxShadow: `inset 0 0 0 1.5px ${colour}` }
      }
    >
      {own}
    </td>
  )
}
