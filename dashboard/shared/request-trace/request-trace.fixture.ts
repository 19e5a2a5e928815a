/** The checkout of order 7: n3 takes the request, n1 leads orders.0, and n2 leads stock.0. */
import type { Choice, Passage, Phase, Segment, Span, Trace } from '@synod/cluster/recording'
import type { Followed } from './request.ts'

export const beganAt = 1_000_000
const transaction = 'n3.s:47'
const at = (ms: number) => beganAt + ms

/** A disk as `node from to`, and whether the caller waited for it. */
function choice(
  group: string,
  slot: number,
  step: string,
  [beganMs, chosenMs]: readonly [number, number],
): Choice {
  const node = group === 'orders.0' ? 'n1' : 'n2'
  const disks = ['n1', 'n2', 'n3'].map((disk, place) => {
    return {
      node: disk,
      fromMs: at(beganMs + 0.3),
      toMs: at(chosenMs + place - 1),
      rows: 1,
      isCritical: place === 1,
    }
  })
  const common = { group, slot, step, transaction, node, disks, members: 3, isCritical: true }
  const learner = { node, doneMs: at(chosenMs + 0.1) }
  return { ...common, learner, beganMs: at(beganMs), chosenMs: at(chosenMs), appliedMs: learner.doneMs }
}

function passage(
  type: string,
  from: string,
  to: string,
  sentMs: number,
  more: Partial<Passage> = {},
): Passage {
  return { type, from, to, sentMs: at(sentMs), arrivedMs: at(sentMs + 0.5), isCritical: true, ...more }
}

function span(
  name: string,
  node: string,
  [fromMs, toMs]: readonly [number, number],
  more: Partial<Span> = {},
): Span {
  const spanId = `${name} ${node}`
  return {
    traceId: 't',
    spanId,
    name,
    node,
    service: 'gateway',
    kind: 'client',
    parentId: 'root',
    isCritical: true,
    startMs: at(fromMs),
    endMs: at(toMs),
    attributes: {},
    events: [],
    links: [],
    ...more,
  }
}

const session = 'n3/session/main'
const orders = 'n1/learner/orders.0'
const stock = 'n2/learner/stock.0'
const ofOrders = { 'synod.group': 'orders.0' }
const ofStock = { 'synod.group': 'stock.0' }

export const checkoutTrace: Trace = {
  traceId: 't',
  name: 'POST /orders/checkout/:order_id',
  startMs: beganAt,
  endMs: at(10.4),
  errorMs: 0.1,
  spans: [
    span('POST /orders/checkout/:order_id', 'n3', [0, 10.4], {
      spanId: 'root',
      kind: 'server',
      attributes: { 'url.path': '/orders/checkout/7' },
    }),
    span('read the order', 'n3', [0.2, 1.4], { attributes: ofOrders }),
    span('submit to orders.0', 'n3', [1.6, 10.3], { spanId: 'submit', attributes: ofOrders }),
    span('coordinate', 'n1', [2.1, 9.8], {
      spanId: 'serve',
      kind: 'server',
      parentId: 'submit',
      attributes: ofOrders,
    }),
    span('prepare stock.0', 'n1', [2.3, 6.6], { parentId: 'serve', attributes: ofStock }),
    span('decide: replicate slot 9', 'n1', [6.7, 9.7], {
      kind: 'internal',
      parentId: 'serve',
      attributes: ofOrders,
    }),
    span('fsync on n2', 'n2', [7.3, 9.2], { kind: 'internal', attributes: ofOrders }),
  ],
  path: [
    { fromMs: at(0), toMs: at(5), node: 'n3', spent: 'network' },
    { fromMs: at(5), toMs: at(8.9), node: 'n2', spent: 'disk' },
    { fromMs: at(8.9), toMs: at(10.4), node: 'n1', spent: 'code' },
  ],
  explanation: '',
  messages: [
    passage('readKeys', session, orders, 0.2),
    passage('submit', session, orders, 1.6),
    passage('prepare', orders, stock, 2.3),
    passage('accept', 'n2/proposer/stock.0', 'n1/acceptor/stock.0', 2.9, { slot: 7 }),
    passage('heartbeat', 'n2/proposer/stock.0', 'n3/acceptor/stock.0', 3, { isCritical: false }),
    passage('vote', stock, orders, 6.1),
    passage('submitted', orders, session, 9.8),
    passage('finish', orders, stock, 11, { isCritical: false }),
  ],
  choices: [
    choice('stock.0', 7, 'prepared', [2.9, 6]),
    choice('orders.0', 9, 'committed', [6.7, 9.7]),
    choice('stock.0', 8, 'committed', [11.6, 14]),
  ],
  phases: [
    phase('orders.0', 'coordinates', 'preparing', 2.1, 6.7),
    phase('orders.0', 'coordinates', 'deciding', 6.7, 9.7),
    phase('orders.0', 'coordinates', 'committed', 9.7, 14),
    phase('stock.0', 'takes part', 'preparing', 2.8, 6.1),
    phase('stock.0', 'takes part', 'prepared', 6.1, 14.1),
    phase('stock.0', 'takes part', 'committed', 14.1, 14.1),
  ],
  lines: [{ atMs: at(0), text: 'n3 receives the request.' }],
  changes: [{ group: 'stock.0', key: 'stock/tea', field: 'count', before: 10, after: 8 }],
  committedMs: at(9.7),
  left: 0,
}

function phase(group: string, role: Phase['role'], name: string, fromMs: number, toMs: number): Phase {
  return { transaction, group, role, name, fromMs: at(fromMs), toMs: at(toMs) }
}

export function followed(request: Partial<Followed['request']> = {}, trace: Trace = checkoutTrace): Followed {
  return {
    request: {
      traceId: 't',
      spanId: 'root',
      node: 'n3',
      status: 200,
      outcome: 'ok',
      client: '',
      kept: true,
      route: 'POST /orders/checkout/:order_id',
      path: '/orders/checkout/7',
      atMs: beganAt,
      tookMs: 10.4,
      transaction,
      ...request,
    },
    trace,
    missing: [],
  }
}

export function waiting(fromMs: number, toMs: number, why: string): Segment {
  return { fromMs: at(fromMs), toMs: at(toMs), node: 'n1', spent: 'waiting', wait: { why, actor: orders } }
}
