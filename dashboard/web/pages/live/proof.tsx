import { checks, hasShop, type Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { counted, digits, durationText } from '../../components/numbers.ts'
import { Sign } from '../../components/sign.tsx'

/** What was proved about the data, and when; and how old the last backup is. */
export function Proof({ overview }: { readonly overview: Overview }): ReactNode {
  return (
    <>
      {/* Reserves all three lines, so that the map does not move while the user points at it. */}
      <div className="min-h-[66px]">
        <Proved overview={overview} />
      </div>
      <Saved overview={overview} />
    </>
  )
}

function agoFrom(atMs: number): (since: number) => string {
  return since => `${durationText(Math.max(1, Math.round((atMs - since) / 1_000)) * 1_000)} ago`
}

function Saved({
  overview: { atMs, backup, nodes, canRollBack },
}: {
  readonly overview: Overview
}): ReactNode {
  const ready = Object.values(nodes).filter(({ state }) => state === 'ready')
  const releases = new Set(ready.flatMap(({ release }) => release ?? []))
  const lines = [
    ...(backup?.atMs === undefined ? [] : [`Last backup ${agoFrom(atMs)(backup.atMs)}.`]),
    ...(backup?.problem === undefined ? [] : [`Backup failed: ${backup.problem}.`]),
    ...(releases.size > 1 ? [`Mixed releases: ${[...releases].join(' and ')}.`] : []),
    ...(canRollBack ? ['The rollback window is open.'] : []),
  ]
  return lines.length > 0 && <p className="mt-1 text-ink3">{lines.join(' ')}</p>
}

/** A larger number would change faster than anybody reads. */
const manyChanges = 100

/** A tick stands for a check that ran. */
function Proved({ overview }: { readonly overview: Overview }): ReactNode {
  const { proof, atMs, unknown } = overview
  if (unknown !== undefined) {
    return (
      <>
        <p className="font-semibold">Historical view</p>
        <p className="mt-1 text-ink2">{unknown}</p>
      </>
    )
  }
  const ago = agoFrom(atMs)
  if (proof?.atMs === undefined) {
    return (
      <>
        <p className="font-semibold">Consistency check pending</p>
        <p className="mt-1 text-ink2">
          {hasShop(overview) ? 'Money and goods are' : 'The data is'} checked while the dashboard is open
          {proof?.comparedMs !== undefined && `; replicas matched ${ago(proof.comparedMs)}`}.
        </p>
      </>
    )
  }
  const { unchecked = 0, detail } = proof
  // The others had nothing to judge: there were no goods, for example.
  const judged = checks.filter(check => proof.checks[check] !== 'unknown')
  return (
    <>
      <p>
        <span className="font-semibold">Consistency check passed</span>{' '}
        <span className="text-ink2">{ago(proof.atMs)}</span>
      </p>
      <ul className="mt-2 flex flex-wrap gap-x-5 gap-y-1 text-ink2">
        {judged.map(check => (
          <li key={check} className="flex items-center gap-1.5">
            <Sign level={proof.checks[check] === 'ok' ? 'fine' : 'bad'} size={11} />
            {check}
          </li>
        ))}
      </ul>
      {unchecked > 0 && (
        <p className="mt-1 text-ink3" title={detail ?? 'Under traffic, a check runs at most once a minute.'}>
          {unchecked > manyChanges
            ? `Over ${digits(Math.floor(unchecked / manyChanges) * manyChanges)} changes`
            : counted(unchecked, 'change')}{' '}
          not checked yet
          {proof.comparedMs !== undefined && `; replicas matched ${ago(proof.comparedMs)}`}.
        </p>
      )}
    </>
  )
}
