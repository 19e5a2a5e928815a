import type { GroupView, Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { Button } from '../../components/button.tsx'
import { useCommandLine } from '../../components/command.tsx'
import { useReport } from '../../components/report.tsx'
import { useWhyNot } from '../../feed/access.ts'
import { act } from '../../feed/index.ts'

interface Props {
  readonly group: string
  readonly view: GroupView
  readonly nodes: Overview['nodes']
}

/** The same as `cluster lead GROUP NODE`. A member that lacks slots would have to fetch them first. */
export function HandOver({ group, view: { members, leader, behind }, nodes }: Props): ReactNode {
  const report = useReport()
  const whyNot = useWhyNot()
  const whyNotTo = (node: string) => {
    const { state = 'unknown' } = nodes[node] ?? {}
    if (whyNot !== undefined || leader === undefined) return whyNot ?? 'The group has no leader.'
    return state === 'ready' ? undefined : `${node} is ${state}.`
  }
  const lineOf = useCommandLine()
  const others = members.filter(member => member !== leader).sort()
  return (
    <div className="ml-auto flex gap-2">
      {others.map(node => (
        <Button
          key={node}
          disabled={whyNotTo(node) !== undefined}
          title={
            whyNotTo(node) ??
            `${lineOf(`cluster lead ${group} ${node}`)}${behind[node] === undefined ? '' : `; replication lag: ${behind[node]} slots`}`
          }
          onClick={() => report(() => act('POST', '/api/leads', { group, node }))}
        >
          Make {node} leader
        </Button>
      ))}
    </div>
  )
}
