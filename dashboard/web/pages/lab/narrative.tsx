/** The narrative of a run's steps. It is also the diagram's text alternative. */
import { capitalized, nameOf, type Position, sentenceOf } from '@synod/cli/lab'
import type { ReactNode } from 'react'

export function Narrative({ way, steps, harm }: Position): ReactNode {
  if (way.length === 0) return <p className="text-ink2">Nothing has happened yet. Choose the next event.</p>
  return (
    <ol aria-label="Steps" className="text-ink2">
      {way.map((move, at) => {
        const isLast = at === way.length - 1
        const number = move.step.kind === 'leave' ? '†' : at < steps ? at + 1 : ''
        return (
          <li
            // biome-ignore lint/suspicious/noArrayIndexKey: steps keep their places
            key={at}
            className={`flex gap-4 py-[3px] ${isLast ? 'text-ink' : ''}`}
            aria-live={isLast ? 'polite' : undefined}
          >
            <span className={`w-5 shrink-0 text-right ${isLast ? 'font-semibold' : ''}`}>{number}</span>
            <span>
              <Emphasised text={sentenceOf(move)} names={(move.outcome?.sent ?? []).map(nameOf)} />
            </span>
          </li>
        )
      })}
      {harm !== undefined && (
        <li className="flex gap-4 py-[3px] font-semibold text-bad" aria-live="polite">
          <span className="w-5 shrink-0 text-right">✕</span>
          {capitalized(harm)}.
        </li>
      )}
    </ol>
  )
}

/** Shows the name of the sent message in bold. */
function Emphasised({
  text,
  names,
}: {
  readonly text: string
  readonly names: readonly string[]
}): ReactNode {
  const plain = text.replaceAll('`', '')
  const name = names.find(one => new RegExp(`\\b${one.replace('?', '')}\\b`).test(plain))?.replace('?', '')
  if (name === undefined) return plain
  const at = plain.lastIndexOf(name)
  return (
    <>
      {plain.slice(0, at)}
      <b className="font-semibold">{name}</b>
      {plain.slice(at + name.length)}
    </>
  )
}
