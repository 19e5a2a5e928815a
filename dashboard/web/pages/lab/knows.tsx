/** What each machine has on its disk, and what it would forget in a crash. */
import { knowledgeOf, type Lesson, type Protocol, type World } from '@synod/cli/lab'
import type { ReactNode } from 'react'
import { Head } from '../../components/panel.tsx'

interface Props {
  readonly lesson: Lesson
  readonly type: Protocol['type']
  readonly world: World
}

export function Knows({ lesson, type, world }: Props): ReactNode {
  return (
    <section aria-label="State of each machine">
      <Head title="State of each machine" />
      <table className="mt-1.5 w-full">
        <thead>
          <tr className="text-left text-ink2 text-label">
            <td />
            <th className="font-normal">durable (disk)</th>
            <th className="font-normal">volatile (memory)</th>
          </tr>
        </thead>
        <tbody>
          {lesson.machinesOf(type).map(machine => {
            const known = knowledgeOf(lesson, world, type, machine)
            return (
              <tr key={machine} className="align-top">
                <th className="py-0.5 pr-3 text-left font-semibold">{machine}</th>
                <td className="whitespace-nowrap pr-3 font-code">
                  {known === undefined ? 'crashed' : textOf(known.onDisk)}
                </td>
                <td className="font-code text-ink2">{textOf(known?.inMemory ?? {})}</td>
              </tr>
            )
          })}
        </tbody>
      </table>
    </section>
  )
}

/** The step needs no name. */
function textOf(known: Readonly<Record<string, string>>): ReactNode {
  const all = Object.entries(known)
    .filter(([key, value]) => !(key === 'step' && value === 'new') && value !== '0')
    .sort(([one], [other]) => Number(other === 'step') - Number(one === 'step'))
  if (all.length === 0) return '–'
  return all.map(([key, value]) => (
    <div key={key}>{key === 'step' ? value : value === 'true' ? key : `${key}: ${value}`}</div>
  ))
}
