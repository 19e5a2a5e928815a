/** One sentence that breaks something, and the command that does the same. */
import { Tabs } from '@base-ui/react/tabs'
import { faultLine } from '@synod/cli/overview'
import { type ReactNode, useState } from 'react'
import { Button } from '../../components/button.tsx'
import { Command } from '../../components/command.tsx'
import { inDisplayOrder } from '../../components/display-order.ts'
import { useReport } from '../../components/report.tsx'
import { act, useView } from '../../feed/index.ts'
import { useFilters } from '../../hooks/filters.ts'
import type { FaultsProps } from './active.tsx'
import {
  type Draft,
  type FaultDraftKind,
  firstDraft,
  isBetweenNodes,
  isKind,
  kinds,
  orderOf,
} from './draft.ts'
import { FaultSentence, type Names } from './sentence.tsx'

export function BreakSomething({ overview, why }: FaultsProps): ReactNode {
  const [{ fault }, choose] = useFilters('/faults/{-$story}')
  const isAlone = Object.keys(overview.nodes).length === 1
  const kind = isKind(fault) ? fault : isAlone ? 'kill' : 'delay'
  return (
    <Tabs.Root value={kind} onValueChange={(next: FaultDraftKind) => choose({ fault: next })}>
      <div className="flex flex-wrap items-end justify-between gap-x-9 border-ink border-b-[1.5px]">
        <h1 className="py-3 text-title">Inject a fault</h1>
        <Tabs.List aria-label="Fault type" activateOnFocus className="flex flex-wrap gap-x-5">
          {Object.entries(kinds).map(([name, title]) => (
            <Tabs.Tab
              key={name}
              value={name}
              className="mb-3 border-transparent border-b-2 pb-0.5 text-ink2 hover:text-ink data-active:border-ink data-active:font-semibold data-active:text-ink"
            >
              {title}
            </Tabs.Tab>
          ))}
        </Tabs.List>
      </div>
      <Tabs.Panel value={kind} tabIndex={-1} className="border-rule border-b py-3.5">
        <Order kind={kind} overview={overview} why={why} />
      </Tabs.Panel>
    </Tabs.Root>
  )
}

function Order({ kind, overview, why }: FaultsProps & { readonly kind: FaultDraftKind }): ReactNode {
  const report = useReport()
  const { value: messages = {} } = useView('messages')
  const names: Names = {
    nodes: inDisplayOrder(overview.nodes),
    groups: inDisplayOrder(overview.groups),
    messages,
  }
  const [changes, setChanges] = useState<Partial<Draft>>({})
  if (names.nodes.length < 2 && isBetweenNodes(kind)) {
    return <p className="text-ink2 text-lead">Network faults need at least two nodes.</p>
  }
  const draft = { ...firstDraft(names.nodes), ...changes }
  const order = orderOf(kind, draft, names.nodes)
  return (
    <div className="flex items-center justify-between gap-6">
      <div className="flex flex-col gap-1">
        <FaultSentence
          {...names}
          kind={kind}
          draft={draft}
          change={change => setChanges(before => ({ ...before, ...change }))}
        />
        {order === undefined ? (
          <span className="text-bad">A numeric parameter is invalid.</span>
        ) : (
          <Command command={faultLine(order)} />
        )}
      </div>
      <Button
        kind="main"
        disabled={why !== undefined || order === undefined}
        title={why}
        onClick={() => report(() => act('POST', '/api/faults', order))}
      >
        Inject
      </Button>
    </div>
  )
}
