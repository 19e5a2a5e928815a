/** The protocol itself: the lines that ran in this step, and one line for each other case. */
import { type Move, nameOf, type Protocol } from '@synod/cli/lab'
import { type ReactNode, useMemo } from 'react'
import { Head } from '../../components/panel.tsx'
import { linesOf, type Shown, sectionsOf } from './source.ts'

const sources: Readonly<Record<string, string>> = import.meta.glob('../../../../actors/src/lab/*/*.ts', {
  query: '?raw',
  import: 'default',
  eager: true,
})

interface Props {
  readonly protocol: Protocol
  readonly move: Move<unknown> | undefined
  readonly isFolded: boolean
}

export function Code({ protocol: { file = '' }, move, isFolded }: Props): ReactNode {
  const source = Object.entries(sources).find(([path]) => path.endsWith(`/${file}`))?.[1]
  const lines = useMemo(() => linesOf(source ?? ''), [source])
  if (source === undefined) return null
  const notes = isFolded ? [] : (move?.outcome?.notes ?? []).map(({ name }) => name)
  const heard = move?.step.kind === 'deliver' && !isFolded ? nameOf(move.step.flight) : undefined
  return (
    <section aria-label="Protocol source code">
      <Head title="Source code" aside={`${file.split('/').at(-1)}, ${lines.length} lines`} />
      <div className="mt-3 overflow-x-auto font-code">
        {sectionsOf(lines, notes, heard).map(line => (
          <Line key={line.number} line={line} />
        ))}
      </div>
    </section>
  )
}

function Line({ line: { number, text, isMarked, isFolded } }: { readonly line: Shown }): ReactNode {
  const indent = text.length - text.trimStart().length
  return (
    <div className={`flex ${isMarked ? 'bg-wash shadow-[inset_3px_0_0_var(--ink)]' : 'text-ink2'}`}>
      <span className="w-7 shrink-0 pr-2 text-right text-ink3">{number}</span>
      <span
        className="whitespace-pre-wrap break-words"
        style={{ paddingLeft: `${indent + 2}ch`, textIndent: '-2ch' }}
      >
        {text.trimStart()}
        {isFolded && ' …'}
      </span>
    </div>
  )
}
