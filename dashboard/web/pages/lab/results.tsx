/** When it is over: what the reader broke, what would have saved it, and why it held. */
import {
  machineText,
  nameOf,
  type Play,
  type Position,
  type Protocol,
  rescues,
  stepsText,
} from '@synod/cli/lab'
import { type ReactNode, useMemo } from 'react'
import { Head } from '../../components/panel.tsx'
import { goTo, hashOf, type Place } from './address.ts'
import { Copy } from './copy.tsx'
import { useFindings } from './findings.ts'
import { fewest } from './record.ts'
import { Cross, ResultSign } from './signs.tsx'

/** A run of a protocol, at the step that the URL names. */
export interface RunProps {
  readonly place: Extract<Place, { page: 'steps' }>
  readonly protocol: Protocol
  readonly play: Play
  readonly position: Position
}

export function Results({ place, protocol, play, position: { harm } }: RunProps): ReactNode {
  const { lesson, protocol: name, trouble: kind, taken } = place
  const shortest = useFindings(lesson).cell(name, kind)?.harm?.steps
  const rescue = useMemo(() => (harm === undefined ? [] : rescues(play, taken)), [play, harm, taken])
  const hashAt = (choices: readonly number[]): string => hashOf(lesson, name, kind, choices)
  return (
    <div className="mb-8 flex flex-col gap-7">
      {harm === undefined && shortest !== undefined ? (
        <section>
          <Head title="No violation in this run" />
          <p className="pt-2 text-ink">
            A counterexample with {stepsText(shortest)} exists. Start again to find it.
          </p>
        </section>
      ) : protocol.why?.[kind] === undefined ? null : (
        <section>
          <Head title={harm === undefined ? 'Why it held' : 'Why it broke'} />
          <p className="pt-2 text-ink">{protocol.why[kind]}</p>
        </section>
      )}
      <Broken {...place} />
      {rescue.length > 0 && lesson.troubles[kind]?.kind !== 'order' && (
        <section>
          <Head title="What would have avoided it" />
          <p className="pt-2 text-ink2">In flight before step {rescue[0]?.step}:</p>
          {rescue.map(({ choice, taken }) =>
            choice.kind !== 'arrives' ? null : (
              <p key={choice.flight.hash} className="flex border-rule border-b py-1.5">
                <span className="text-ink2">
                  <b className="font-semibold text-ink">{nameOf(choice.flight)}</b> from{' '}
                  {machineText(choice.flight.from.split('/')[0] ?? '')}
                </span>
                <button type="button" className="ml-auto underline" onClick={() => goTo(hashAt(taken), true)}>
                  deliver it
                </button>
              </p>
            ),
          )}
        </section>
      )}

      <section>
        <Head title="Share this run" />
        <p className="pt-2 text-ink2">
          <Copy text={location.href.split('#')[0] + hashAt(taken)} /> opens at this step.
        </p>
      </section>
    </div>
  )
}

function Broken({ lesson, protocol: shown, trouble: kind }: RunProps['place']): ReactNode {
  const findings = useFindings(lesson)
  return (
    <section>
      <Head title="Counterexamples found" aside="fewest steps" />
      <table className="w-full">
        <thead>
          <tr className="border-rule border-b text-ink2 text-label">
            <td />
            <th className="py-1 text-right font-normal">you</th>
            <th className="text-right font-normal">checker</th>
          </tr>
        </thead>
        <tbody>
          {Object.entries(lesson.protocols).map(([name, protocol]) => {
            const own = fewest(lesson, name, kind)
            const cell = findings.cell(name, kind)
            return (
              <tr key={name} className={`border-rule border-b ${name === shown ? 'font-semibold' : ''}`}>
                <th className="py-1.5 text-left font-[inherit]">{protocol.title}</th>
                <td className="text-right">
                  {own === undefined ? <span className="text-ink2">not yet</span> : <Found steps={own} />}
                </td>
                <td className="text-right">
                  {cell?.harm !== undefined ? (
                    <Found steps={cell.harm.steps} />
                  ) : cell?.result === undefined ? (
                    <span className="text-ink3">searching</span>
                  ) : (
                    <span className="inline-flex items-baseline gap-2" title={cell.bound}>
                      <ResultSign result={cell.result} />{' '}
                      {cell.result === 'complete' ? 'none' : 'none so far'}
                    </span>
                  )}
                </td>
              </tr>
            )
          })}
        </tbody>
      </table>
    </section>
  )
}

function Found({ steps }: { readonly steps: number }): ReactNode {
  return (
    <span className="inline-flex items-baseline gap-2">
      <Cross /> {steps}
    </span>
  )
}
