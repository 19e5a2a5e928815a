/** The same as the map, as a table: for many nodes, and for screen readers. */
import type { Overview } from '@synod/cli/overview'
import type { ReactNode } from 'react'
import { Menu } from '../../../components/menu.tsx'
import { durationText } from '../../../components/numbers.ts'
import { useWhyNoFault } from '../../../feed/access.ts'
import { linkItems, nodeItems, useDetailsItem } from './items.ts'
import { impairmentText } from './link.tsx'
import { Condition } from './node-box.tsx'

interface Props {
  readonly overview: Overview
}

export function Matrix({ overview }: Props): ReactNode {
  const detailsOf = useDetailsItem()
  const why = useWhyNoFault(overview.faultsAllowed)
  const nodes = Object.entries(overview.nodes).toSorted(([, one], [, other]) => one.place - other.place)
  return (
    <div className="h-full overflow-auto">
      <table aria-label="Round-trip times between nodes">
        <thead>
          <tr className="text-label text-ink2">
            <th scope="col" className="h-7 pr-6 text-left font-normal">
              node
            </th>
            {nodes.map(([id]) => (
              <th key={id} scope="col" className="w-20 text-right font-normal">
                {id}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {nodes.map(([id, node]) => (
            <tr key={id} className="h-[26px] border-rule border-t">
              <th scope="row" className="pr-6 text-left font-normal">
                <Menu
                  label={`Node ${id}, ${node.state}`}
                  primary={detailsOf(id)}
                  items={nodeItems(overview, id)}
                  why={why}
                  className="flex h-6 w-full items-center gap-3 hover:bg-wash"
                >
                  <span className="font-semibold">{id}</span>
                  <Condition overview={overview} id={id} />
                </Menu>
              </th>
              {nodes.map(([other]) => (
                <td key={other} className="text-right">
                  <Cell overview={overview} ends={[id, other]} />
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  )
}

function Cell({ overview, ends }: Props & { readonly ends: readonly [string, string] }): ReactNode {
  const why = useWhyNoFault(overview.faultsAllowed)
  const link = Object.values(overview.links).find(({ between }) => ends.every(end => between.includes(end)))
  if (ends[0] === ends[1] || link === undefined) return null
  const { cut, silent, rttMs } = link
  const impairment = impairmentText(link)
  const figures = [rttMs === undefined ? '' : durationText(rttMs), impairment].filter(Boolean).join(', ')
  const words = cut !== undefined ? 'cut' : silent || figures === '' ? 'no response' : figures
  const isImpaired = impairment !== '' || link.isDelayed
  return (
    <Menu
      label={`Link between ${ends.join(' and ')}: ${words}`}
      items={linkItems(overview, link)}
      why={why}
      className={`h-6 whitespace-nowrap px-1 hover:bg-wash ${cut !== undefined ? 'font-semibold text-bad' : isImpaired ? 'text-warntext' : ''}`}
    >
      {words}
    </Menu>
  )
}
