/** The phases of each group, in words that fit on a bar. */
import type { Phase, Trace } from '@synod/cluster/recording'

/** The last phase of each group lasts for good. */
export interface PhaseBar {
  readonly group: string
  readonly role: Phase['role']
  readonly name: string
  readonly fromMs: number
  readonly toMs?: number
  /** The longest first. */
  readonly words: readonly string[]
}

export function phaseBars({ phases, startMs }: Trace, asked: string): readonly PhaseBar[] {
  const others = [...new Set(phases.filter(({ role }) => role === 'takes part').map(({ group }) => group))]
  return phases.map(({ group, role, name, fromMs, toMs }, at) => {
    const isLast = !phases.slice(at + 1).some(next => next.group === group)
    return {
      group,
      role,
      name,
      fromMs: fromMs - startMs,
      ...(!isLast && { toMs: toMs - startMs }),
      words: wordsOf({ group, role, name }, others, asked),
    }
  })
}

function wordsOf(
  { group, role, name }: Pick<Phase, 'group' | 'role' | 'name'>,
  others: readonly string[],
  asked: string,
): readonly string[] {
  const sells = asked.startsWith('Checkout') && group.startsWith('stock')
  switch (name) {
    case 'preparing':
      if (role === 'takes part') return sells ? ['reserving stock', 'reserving'] : ['preparing']
      return others.length === 0
        ? ['preparing']
        : [
            `preparing: waiting for the vote${others.length > 1 ? 's' : ''} of ${others.join(', ')}`,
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
