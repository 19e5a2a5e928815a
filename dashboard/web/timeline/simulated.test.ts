/** The pictures of simulated runs, with all that goes wrong there, against their recordings. */
import {
  messageKinds,
  nodeOf,
  type SliceMessage,
  type TimeSlice,
  timeSliceOf,
} from '@synod/cluster/recording'
import { createElement } from 'react'
import { renderToStaticMarkup } from 'react-dom/server'
import { describe, expect, test } from 'vitest'
import { type PastView, past as pastView } from '../../server/history/past.view.ts'
import { closeup as closeupView } from '../../server/history/time-slice.view.ts'
import { outlineIn, placedLanes, scaleFor } from '../pages/timeline/drawing.ts'
import { laneMarksOf, sceneOf } from '../pages/timeline/scene.ts'
import { xOf } from './axis.ts'
import { Lane } from './lane.tsx'
import { layoutOf } from './layout.ts'
import { leadsIn, movesOf } from './leads.ts'
import { simulated } from './simulated.fixture.ts'
import type { Span } from './spans.ts'

/** Crashes, partitions, pauses, wrong clocks, slow and full disks; lost, late and doubled messages. */
const runs = [
  ...[1, 3, 8, 9].map(seed => ['shop', seed] as const),
  ...[4, 7, 9].map(seed => ['transactions', seed] as const),
  ...[2, 9].map(seed => ['paxos', seed] as const),
  ...[4, 9].map(seed => ['two-logs', seed] as const),
]
const width = 1_000
/** Places are rounded. */
const precision = 0.1

type Run = Awaited<ReturnType<typeof simulated>>
type Way = Pick<SliceMessage, 'type' | 'from' | 'to'>

describe('the pictures of a simulated run', () => {
  test.each(runs)('show everything once, where and when it was: %s, seed %i', async (suite, seed) => {
    const run = await simulated(suite, seed)
    const whole = { fromMs: run.fromMs - 100, toMs: run.toMs + 100 }
    const past = await pastView.read({ win: 0, from: whole.fromMs, to: whole.toMs }, run.sources)
    expect(wrongLanes(past, whole)).toEqual([])
    expect(counted((await all(run, whole)).messages)).toEqual(counted(messagesIn(run)))

    const seen = await closeupIn(run, whole)
    expect(seen.messages.length + seen.leftOut).toBe(messagesIn(run).length)
    expect(wrongMarks(seen, past, whole)).toEqual([])

    const middleMs = (run.fromMs + run.toMs) / 2
    const short = { fromMs: middleMs - 50, toMs: middleMs + 50 }
    const near = await closeupIn(run, short)
    const then = (await all(run, short)).messages
    const known = then.filter(({ sentMs }) => sentMs >= short.fromMs)
    const shown = near.messages.filter(({ sentMs }) => sentMs >= short.fromMs)
    expect(surplus(known, shown)).toEqual([])
    // A message that was sent long before and lost on arrival is shown at the time of its loss.
    const notLost = shown.filter(({ lost }) => lost === undefined)
    expect(surplus(notLost, known)).toEqual([])
    // Of messages that were sent long before, the view reads only the arrival.
    const early = then.filter(({ sentMs, arrivedMs = sentMs }) => {
      const isShownAsLost = shown.some(one => one.lost !== undefined && one.sentMs === arrivedMs)
      return sentMs < short.fromMs - 500 && arrivedMs <= short.toMs && !isShownAsLost
    })
    expect(near.unsent).toBe(early.length)
    expect(wrongMarks(near, past, short)).toEqual([])
  })
})

/** As the page gets it. */
function closeupIn({ sources }: Run, { fromMs: from, toMs: to }: Span): Promise<TimeSlice> {
  return closeupView.read({ from, to, kinds: [...messageKinds] }, sources)
}

/** With no message left out. */
function all({ entries, clocks }: Run, { fromMs, toMs }: Span): Promise<TimeSlice> {
  const query = { fromMs, toMs, kinds: new Set(messageKinds), maxMessages: Number.POSITIVE_INFINITY }
  return timeSliceOf(entries, clocks, { ...query, kindOf: () => 'replication' }, () => Promise.resolve())
}

/** The messages between nodes that left, and those that could not leave. A record may be there twice. */
function messagesIn({ entries }: Run): readonly Way[] {
  const messages = new Map<string, Way>()
  for (const entry of entries) {
    if (entry.kind !== 'sent' && entry.kind !== 'lost') continue
    const from = entry.from || `${entry.node}/kernel/asker`
    const { process, to, type, subject } = entry
    if (entry.kind === 'sent') messages.set(`${nodeOf(to)} ${entry.position}`, { type, from, to })
    else if (entry.cause >= 0 && nodeOf(from) !== nodeOf(to))
      messages.set(`${process} ${entry.cause} ${to} ${type} ${JSON.stringify(subject)}`, { type, from, to })
  }
  return [...messages.values()]
}

/** How many messages of each type went from where to where. */
function counted(messages: readonly Way[]): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {}
  for (const { type, from, to } of messages) {
    const way = `${type} ${from} ${to}`
    counts[way] = (counts[way] ?? 0) + 1
  }
  return counts
}

/** The ways on which `messages` has more messages than `others`. */
function surplus(messages: readonly Way[], others: readonly Way[]) {
  const limits = counted(others)
  return Object.entries(counted(messages)).filter(([way, count]) => count > (limits[way] ?? 0))
}

/** Marks of the closeup that are where or when they cannot be. */
function wrongMarks(closeup: TimeSlice, past: PastView, span: Span): readonly string[] {
  const placed = placedLanes(past, closeup, Object.keys(past.groups))
  const { xOf } = scaleFor(outlineIn(closeup), [], span, span.fromMs, width)
  const { arrows, blocks, diamonds } = sceneOf(laneMarksOf(closeup, placed), xOf, span)
  const lanes = new Set(Object.values(placed.ys))
  const isIn = (fromX: number, toX: number) => toX >= -precision && fromX <= width + precision
  return [
    ...(arrows.length < closeup.messages.length
      ? [`${closeup.messages.length - arrows.length} of ${closeup.messages.length} messages have no lane`]
      : []),
    ...(blocks.length < closeup.fsyncs.length ? ['an fsync has no lane'] : []),
    ...(diamonds.length < closeup.choices.length ? ['a choice has no lane'] : []),
    ...arrows.flatMap(({ from, to, message }) => [
      ...(to.x < from.x ? [`${message.type} arrives before it was sent`] : []),
      ...(isIn(from.x, to.x) ? [] : [`${message.type} is outside of the time`]),
      ...(lanes.has(from.y) && lanes.has(to.y) ? [] : [`${message.type} is outside of the lanes`]),
    ]),
    ...blocks.flatMap(({ fromX, toX, group }) =>
      toX >= fromX && isIn(fromX, toX) ? [] : [`an fsync of ${group} is outside of the time`],
    ),
    ...diamonds.flatMap(({ x, group }) =>
      isIn(x, x) ? [] : [`a choice of ${group} is outside of the time`],
    ),
  ]
}

/** What the lanes of the score show wrongly. */
function wrongLanes(past: PastView, drawn: Span): readonly string[] {
  const { lanes, lead: thick } = layoutOf(Object.keys(past.nodes), Object.keys(past.groups), true, 0)
  const leads = leadsIn(past)
  const axis = { rightMs: drawn.toMs, windowMs: drawn.toMs - drawn.fromMs, width }
  const drawing = {
    past,
    nowMs: past.nowMs,
    drawn,
    xOf: (atMs: number) => xOf(axis, atMs),
    leaderThickness: thick,
  }
  const shown = Object.entries(lanes).flatMap(([node, lane]) => {
    const own = leads.filter(lead => lead.node === node)
    const markup = renderToStaticMarkup(createElement(Lane, { ...drawing, node, lane, leads: own }))
    return [
      ...pointsIn(markup).flatMap(({ x, y }) => {
        const isIn = x >= -width - precision && x <= precision && y >= lane.y && y <= lane.y + lane.height
        return isIn ? [] : [`${node} has a mark at ${x} ${y}`]
      }),
      ...twice(own, ({ group }) => group).map(group => `${node} leads ${group} twice`),
      ...twice(
        Object.values(past.downs).filter(down => down.node === node),
        () => node,
      ).map(() => `${node} is down twice`),
    ]
  })
  const back = movesOf(leads).filter(({ from, to }) => to.atMs < from.atMs)
  return [...shown, ...back.map(({ group }) => `the lead of ${group} moves back in time`)]
}

/** The begins and ends of all lines. */
function pointsIn(markup: string) {
  const lines = [...markup.matchAll(/M(-?[\d.]+) (-?[\d.]+)H(-?[\d.]+)/g)]
  return lines.flatMap(([, from, y, to]) => [from, to].map(x => ({ x: Number(x), y: Number(y) })))
}

/** The names of spans that overlap others of the same name. */
function twice<Kind extends { readonly fromMs: number; readonly toMs?: number }>(
  spans: readonly Kind[],
  nameOf: (span: Kind) => string,
): readonly string[] {
  const sorted = spans.toSorted((one, other) => one.fromMs - other.fromMs)
  return sorted.flatMap((span, place) => {
    const before = sorted.slice(0, place).filter(one => nameOf(one) === nameOf(span))
    return before.some(({ toMs = Number.POSITIVE_INFINITY }) => toMs > span.fromMs) ? [nameOf(span)] : []
  })
}
