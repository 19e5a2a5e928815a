/** Draws a trace in a terminal: a line for each span, and all bars on one time axis. */
import type { Trace } from '@synod/cluster/recording'
import { preciseDuration } from '@synod/cluster/text/format.ts'
import { colour, printable } from '../program/output.ts'
import { TimeAxis } from './time-axis.ts'
import { linesOf, type TraceLine } from './trace-lines.ts'

const minWidth = 60
const minBar = 20
const critical = '█'
const other = '░'

export function waterfall({ spans, startMs, endMs }: Trace, width: number): string {
  const lines = linesOf(spans)
  const widest = (text: (line: TraceLine) => string) => Math.max(0, ...lines.map(line => text(line).length))
  const nodes = widest(({ node }) => node)
  const tooks = widest(({ tookMs }) => preciseDuration(tookMs))
  const room = Math.max(width, minWidth) - nodes - tooks - 6
  const labels = Math.min(widest(labelOf), room - minBar)
  const moments = lines.flatMap(line => [line.startMs, line.endMs])
  const axis = new TimeAxis([startMs, endMs, ...moments], room - labels)
  const head = `${' '.repeat(labels + nodes + 4)}${axis.scale(endMs, preciseDuration(endMs - startMs))}`
  const drawn = lines.map(line => {
    const bar = axis.bar(line.startMs, line.endMs, line.isCritical ? critical : other).padEnd(axis.columns)
    const took = preciseDuration(line.tookMs).padStart(tooks)
    return [
      cut(labelOf(line), labels).padEnd(labels),
      line.node.padEnd(nodes),
      paint(line, bar),
      line.isCritical ? took : colour.dim(took),
    ].join('  ')
  })
  return [colour.dim(head), ...drawn, colour.dim(legend(lines))].join('\n')
}

function legend(lines: readonly TraceLine[]): string {
  const background = lines.some(({ isCritical }) => !isCritical) ? `   ${other} background` : ''
  return `${critical} critical path${background}`
}

function labelOf({ name, depth, error }: TraceLine): string {
  return printable(`${'  '.repeat(depth)}${name}${error === undefined ? '' : `: ${error}`}`)
}

function paint({ error, isCritical }: TraceLine, bar: string): string {
  if (error !== undefined) return colour.red(bar)
  return isCritical ? colour.cyan(bar) : colour.dim(bar)
}

function cut(text: string, length: number): string {
  return text.length <= length ? text : `${text.slice(0, length - 1)}…`
}
