/** Repeats a checkout, and kills its coordinator at a crash point. */

import { useRouter } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import type { CrashPoint } from '../../../shared/request-trace/crash-points.ts'
import type { RequestTrace } from '../../../shared/request-trace/request-trace.ts'
import { Menu } from '../../components/menu.tsx'
import { usePendingReport } from '../../components/report.tsx'
import { needsFaults, onlyLooks, useMayAct } from '../../feed/access.ts'
import { useView } from '../../feed/index.ts'
import { placeOrder } from '../../hooks/last-order.ts'
import { visited } from '../../hooks/visited.ts'

type Outcome = CrashPoint['outcome']

/** Messages that only checkouts have. */
const steps: Readonly<
  Record<Outcome, { readonly words: string; readonly messageType: string; readonly when: string }>
> = {
  nothing: { words: 'before the commit decision', messageType: 'vote', when: 'before' },
  either: { words: 'during the commit decision', messageType: 'vote', when: 'committed' },
  committed: { words: 'after the commit', messageType: 'finished', when: 'before' },
}

/** A new order would take the same steps. */
function isCheckout({ asked, phases }: Pick<RequestTrace, 'asked' | 'phases'>): boolean {
  return asked.startsWith('Checkout') && phases.some(({ role }) => role === 'takes part')
}

interface RunAgain {
  /** The current coordinator. */
  readonly node: string
  /** Why the action is disabled. */
  readonly why: string | undefined
  readonly isRunning: boolean
  readonly runAgain: (outcome: Outcome) => void
}

/** Places an order, kills its coordinator, and opens the request trace. */
export function useOrderAndKill() {
  const [report, isRunning] = usePendingReport()
  const router = useRouter()
  const orderAndKill = (leader: { readonly node: string; readonly group: string }, outcome: Outcome) => {
    const { messageType, when } = steps[outcome]
    const { pathname } = router.state.location
    report(async () => {
      const fault = { kind: 'crash', ...leader, messageType, when, restart: true }
      const { trace, atMs, outcome: ending } = await placeOrder({ fault })
      if (ending === 'paid') visited('kill')
      // A user who has opened another page meanwhile stays there.
      if (router.state.location.pathname !== pathname) return
      await router.navigate({
        to: '/traces/{-$trace}',
        params: { trace },
        search: ({ win }) => ({ win, at: Math.round(atMs) }),
        // The user did not select this time.
        state: { isOfStory: true },
      })
    })
  }
  return { isRunning, orderAndKill }
}

export function useRunAgain(trace: RequestTrace): RunAgain {
  const { crash, phases } = trace
  const { value } = useView('overview')
  const mayAct = useMayAct()
  const { isRunning, orderAndKill } = useOrderAndKill()
  const group = phases.find(({ role }) => role === 'coordinates')?.group
  const node = value?.groups[group ?? '']?.leader ?? crash?.node ?? ''
  const why = mayAct ? whyNot(trace, value?.faultsAllowed, isRunning) : onlyLooks
  const runAgain = (outcome: Outcome) => {
    if (crash !== undefined && group !== undefined) orderAndKill({ node, group }, outcome)
  }
  return { node, why, isRunning, runAgain }
}

function whyNot(
  trace: RequestTrace,
  faultsAllowed: boolean | undefined,
  isRunning: boolean,
): string | undefined {
  if (faultsAllowed === false) return needsFaults
  if (!isCheckout(trace)) return 'Only checkouts can be repeated from this page.'
  return isRunning ? 'An order is in progress.' : undefined
}

export function RunAgainMenu({ trace }: { readonly trace: RequestTrace }): ReactNode {
  const { node, why, isRunning, runAgain } = useRunAgain(trace)
  if (trace.crash === undefined || !isCheckout(trace)) return null
  return (
    <Menu
      label={`Repeat and kill ${node}`}
      why={why}
      className="h-[26px] whitespace-nowrap rounded-control border border-ink bg-ink px-2.5 font-medium text-paper"
      items={(['nothing', 'either', 'committed'] as const).map(outcome => ({
        words: steps[outcome].words,
        act: () => runAgain(outcome),
      }))}
    >
      {isRunning ? 'Placing an order…' : `Repeat and kill ${node}…`}
    </Menu>
  )
}
