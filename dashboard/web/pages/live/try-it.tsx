/** At the lower left of the map: what a visitor can do. */

import type { Overview } from '@synod/cli/overview'
import type { OrderOutcome } from '@synod/cli/workloads'
import { Link } from '@tanstack/react-router'
import type { ReactNode } from 'react'
import { Button } from '../../components/button.tsx'
import { OrderButton } from '../../components/order-button.tsx'
import { useReport } from '../../components/report.tsx'
import { Sign } from '../../components/sign.tsx'
import { useWhyNoFault, useWhyNot } from '../../feed/access.ts'
import { act, useView } from '../../feed/index.ts'
import type { Taken } from '../../hooks/visited.ts'
import { useOrderAndKill } from '../request-trace/run-again.tsx'
import { steps, useFirstVisit } from './first-visit.ts'

interface Props {
  readonly overview: Overview
  /** The last one that was made here. */
  readonly order: OrderOutcome | undefined
  readonly ordered: (order: OrderOutcome) => void
}

export function TryIt({ overview, order, ordered }: Props): ReactNode {
  const visit = useFirstVisit(overview)
  return (
    <div className="flex flex-col gap-2">
      <div className="relative flex gap-2">
        <OrderButton kind="main" link="above" ordered={ordered} />
        <LoadButton />
      </div>
      {visit.isOver ? (
        overview.faultsAllowed && (
          <p className="text-ink2">
            Click a node to inspect, pause or kill it.
            <br />
            Drag across a link to cut it.
          </p>
        )
      ) : (
        <FirstVisit overview={overview} done={visit.done} order={order} hide={visit.hide} />
      )}
    </div>
  )
}

interface FirstVisitProps {
  readonly overview: Overview
  readonly done: Taken
  readonly order: OrderOutcome | undefined
  readonly hide: () => void
}

function FirstVisit({ overview, done, order, hide }: FirstVisitProps): ReactNode {
  const { isRunning, orderAndKill } = useOrderAndKill()
  const why = useWhyNoFault(overview.faultsAllowed)
  const leader = leaderOfOrders(overview)
  return (
    <ol aria-label="Getting started">
      {steps.map(({ name, words }, place) => (
        <li
          key={name}
          className={`flex h-[18px] items-center gap-2 ${done[name] === undefined ? 'text-ink2' : 'text-ink3'}`}
        >
          <span className="flex w-3 justify-center">
            {done[name] === undefined ? place + 1 : <Sign level="fine" size={11} />}
          </span>
          {name === 'story' && order !== undefined ? (
            <Link to="/traces/{-$trace}" params={{ trace: order.trace }} className="underline hover:text-ink">
              {words}
            </Link>
          ) : name === 'kill' && leader !== undefined ? (
            <button
              type="button"
              disabled={why !== undefined || isRunning}
              title={why}
              className="underline enabled:hover:text-ink"
              onClick={() => orderAndKill(leader, 'either')}
            >
              {isRunning
                ? `Placing an order and killing ${leader.node}…`
                : `Repeat it and kill ${leader.node} mid-commit.`}
            </button>
          ) : (
            words
          )}
          {place === 0 && (
            <button type="button" className="h-6 px-1 text-ink3 underline hover:text-ink" onClick={hide}>
              Hide
            </button>
          )}
        </li>
      ))}
    </ol>
  )
}

/** It decides about each order. */
function leaderOfOrders({ groups }: Overview): { readonly node: string; readonly group: string } | undefined {
  const [found] = Object.entries(groups).flatMap(([group, { leader }]) => {
    return group.startsWith('orders.') && leader !== undefined ? [{ node: leader, group }] : []
  })
  return found
}

function LoadButton(): ReactNode {
  const report = useReport()
  const why = useWhyNot()
  const { value } = useView('load')
  const isOn = value !== undefined && value.state !== 'none'
  return (
    <Button
      disabled={why !== undefined || value === undefined || value.state === 'stopping'}
      title={why ?? value?.problem}
      onClick={() => report(() => (isOn ? act('DELETE', '/api/load') : act('POST', '/api/load', {})))}
    >
      {isOn ? 'Stop load' : 'Start load'}
    </Button>
  )
}
