/** The table of a lesson with many troubles: each cell is a mark, and the way in. */
import { capitalized, type Lesson, stepsText } from '@synod/cli/lab'
import type { ReactNode } from 'react'
import { hashOf } from './address.ts'
import type { Findings } from './findings.ts'
import { Cross, ResultSign } from './signs.tsx'

interface Props {
  readonly lesson: Lesson
  readonly findings: Findings
  /** Its steps are shown below, joined by a line. */
  readonly chosen?: { readonly protocol: string; readonly trouble: string }
}

export function BriefTable({ lesson, findings, chosen }: Props): ReactNode {
  const troubles = Object.entries(lesson.troubles)
  const names = Object.keys(lesson.protocols)
  const columns = { gridTemplateColumns: `minmax(0, 2fr) repeat(${troubles.length}, minmax(0, 1fr))` }
  return (
    <>
      <div className="mt-6 grid gap-x-4 border-rule2 border-b pb-2 max-[1000px]:hidden" style={columns}>
        <span className="self-end text-ink3">Isolation level</span>
        {troubles.map(([key, { title, term }]) => (
          <span key={key} className="font-semibold">
            {capitalized(title)} <span className="block font-normal text-ink2 text-label">{term}</span>
          </span>
        ))}
      </div>
      {Object.entries(lesson.protocols).map(([name, { title, summary }]) => (
        <section
          key={name}
          aria-label={title}
          className="gap-x-4 border-rule border-b py-2.5 min-[1000px]:grid min-[1000px]:items-center"
          style={{ ...columns, minHeight: rowHeight }}
        >
          <h2 className="font-semibold">
            {title} <span className="font-normal text-ink2 max-[1000px]:block">{summary}</span>
          </h2>
          {troubles.map(([key, trouble]) => (
            <p key={key} className="relative max-[1000px]:flex max-[1000px]:py-1.5">
              <span className="text-ink2 min-[1000px]:hidden">{capitalized(trouble.title)}</span>
              <Mark {...{ lesson, findings, name }} trouble={key} />
              {chosen?.protocol === name && chosen.trouble === key && (
                <Chosen rowsBelow={names.length - 1 - names.indexOf(name)} />
              )}
            </p>
          ))}
        </section>
      ))}
    </>
  )
}

const rowHeight = 42

/** A frame around the cell, and a line to the steps below the table. */
function Chosen({ rowsBelow }: { readonly rowsBelow: number }): ReactNode {
  return (
    <span
      aria-hidden="true"
      className="-inset-x-2 -inset-y-[9px] pointer-events-none absolute border-2 border-ink"
    >
      <span
        className="absolute top-full right-6 w-0.5 bg-ink"
        style={{ height: rowsBelow * rowHeight + 21 }}
      />
    </span>
  )
}

interface MarkProps extends Props {
  readonly name: string
  readonly trouble: string
}

function Mark({ lesson, findings, name, trouble }: MarkProps): ReactNode {
  const { harm, result, bound, states = 0 } = findings.cell(name, trouble) ?? {}
  const place = 'inline-flex items-baseline gap-2 max-[1000px]:ml-auto'
  if (harm === undefined && result === undefined)
    return <span className={`${place} text-ink3`}>searching</span>
  const [sign, words, taken] =
    harm === undefined
      ? [<ResultSign key="fine" result={result} />, bound ?? `${lesson.troubles[trouble]?.fine}`, []]
      : [<Cross key="broken" />, `in ${stepsText(harm.steps)}`, harm.taken.slice(0, 1)]
  return (
    <a href={hashOf(lesson, name, trouble, taken)} className={place} title={`${states} states`}>
      {sign} <span className={harm === undefined ? 'text-ink2' : 'underline'}>{words}</span>
    </a>
  )
}
