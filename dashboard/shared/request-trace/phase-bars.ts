/** The transaction phases of each group, as labelled bars. */
import type { Phase, Trace } from '@synod/cluster/recording'

/** The last phase of each group is open-ended. */
export interface PhaseBar {
  readonly group: string
  readonly role: Phase['role']
  readonly name: string
  readonly fromMs: number
  readonly toMs?: number
  /** Alternative labels, longest first. */
  readonly words: readonly string[]
}

export function phaseBars({ phases, startMs }: Trace, title: string): readonly PhaseBar[] {
  const participants = [
    ...new Set(phases.filter(({ role }) => role === 'takes part').map(({ group }) => group)),
  ]
  return phases.map(({ group, role, name, fromMs, toMs }, at) => {
    const isLast = !phases.slice(at + 1).some(next => next.group === group)
    return {
      group,
      role,
      name,
      fromMs: fromMs - startMs,
      ...(!isLast && { toMs: toMs - startMs }),
      words: labelsOf({ group, role, name }, participants, title),
    }
  })
}

function labelsOf(
  { group, role, name }: Pick<Phase, 'group' | 'role' | 'name'>,
  participants: readonly string[],
  title: string,
): readonly string[] {
  const sells = title.startsWith('Checkout') && group.startsWith('stock')
  switch (name) {
    case 'preparing':
      if (role === 'takes part') return sells ? ['reserving stock', 'reserving'] : ['preparing']
      return participants.length === 0
        ? ['preparing']
        : [
            `preparing: waiting for the vote${participants.length > 1 ? 's' : ''} of ${participants.join(', ')}`,
            'preparing',
          ]
    case 'prepared':
      return [`prepared: holds ${sells ? 'the stock' : 'its locks'} until the decision arrives`, 'prepared']
    case 'committed':
      return [sells ? 'sold' : 'committed']
    case 'aborted':
      return [role === 'coordinates' ? 'aborted' : 'released']
    case 'refused':
      return [role === 'coordinates' ? 'rejected' : 'votes no', 'no']
    default:
      return [name]
  }
}
