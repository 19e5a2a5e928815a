/** The tooltip of the hovered message. */
import type { ReactNode } from 'react'
import type { MessageMark } from '../../../shared/request-trace/marks.ts'
import { withUnit } from './times.ts'

export interface HoveredMessage {
  /** Plot coordinates. */
  readonly x: number
  readonly y: number
  readonly message: MessageMark
}

const width = 260

export function Hint({
  hint,
  within,
}: {
  readonly hint: HoveredMessage
  readonly within: number
}): ReactNode {
  const { x, y, message } = hint
  const { words, type, sentMs, arrivedMs, isCritical } = message
  const left = Math.min(Math.max(0, x - width / 2), within - width)
  return (
    <div
      role="tooltip"
      className="pointer-events-none absolute z-20 rounded-node border border-edge bg-paper px-3 py-2"
      style={{ left, top: y + 12, width }}
    >
      {words}
      <div className="mt-1 flex justify-between text-ink2 text-label">
        <span>
          {arrivedMs === undefined ? withUnit(sentMs) : `took ${withUnit(arrivedMs - sentMs)}`}
          {isCritical ? '' : ', off the critical path'}
        </span>
        <code className="font-code">{type}</code>
      </div>
    </div>
  )
}
