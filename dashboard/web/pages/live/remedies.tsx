import type { HealthStatus, Remedy } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { Button } from '../../components/button.tsx'
import { Command } from '../../components/command.tsx'
import { useReport } from '../../components/report.tsx'
import { useWhyNot } from '../../feed/access.ts'
import { act } from '../../feed/index.ts'

/** The effect of a failure on requests, and its remedies. */
export function Remedies({ verdict: { requests, wayOut } }: { readonly verdict: HealthStatus }): ReactNode {
  const report = useReport()
  const why = useWhyNot()
  return (
    <>
      <p className="text-ink2">{requests}</p>
      <div className="mt-1 flex flex-wrap items-center gap-x-2 gap-y-1">
        {wayOut
          .filter(({ order }) => order !== undefined)
          .map(({ words, order }, place) => (
            <Button
              key={words}
              kind={place === 0 ? 'main' : 'plain'}
              disabled={why !== undefined}
              title={why}
              onClick={() => report(() => applyRemedy(order))}
            >
              {words}
            </Button>
          ))}
        {wayOut[0] !== undefined && <Command command={wayOut[0].command} />}
      </div>
    </>
  )
}

export const applyRemedy = (order: Remedy['order']) =>
  order?.kind === 'reset'
    ? act('DELETE', '/api/faults?wait=true')
    : act('POST', '/api/faults?wait=true', order)
