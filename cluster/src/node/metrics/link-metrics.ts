/** The metrics of the links to the other nodes. */
import type { LinkStatus } from '@synod/runtime/host'
import type { NodeId } from '@synod/runtime/protocol'
import { Histogram, shortBounds } from './histogram.ts'
import { counter, gauge, type Metric, type Sample } from './metric.ts'

/** How long peers take to answer heartbeats. */
export class RoundTrips {
  readonly #peers = new Map<NodeId, Histogram>()

  record(peer: NodeId, tookMs: number): void {
    const histogram = this.#peers.get(peer) ?? new Histogram(shortBounds)
    this.#peers.set(peer, histogram)
    histogram.record(tookMs)
  }

  metric(): Metric {
    const samples = [...this.#peers].flatMap(([peer, histogram]) => histogram.samples({ peer }))
    const help = 'Heartbeat round-trip time to the peer'
    return { name: 'synod_link_round_trip_seconds', help, type: 'histogram', samples }
  }
}

type Row<Name = string> = readonly [name: Name, help: string, value: (link: LinkStatus) => number | undefined]

const seconds = (ms: number | undefined) => (ms === undefined ? undefined : ms / 1000)

const gauges: readonly Row[] = [
  ['synod_link_up', '1 while the peer is connected and responsive, else 0', link => Number(link.reachable)],
  ['synod_link_queued_bytes', 'Bytes queued for the peer', link => link.queuedBytes],
  [
    'synod_link_clock_offset_seconds',
    "The peer's wall clock minus that of this node",
    link => seconds(link.clock?.offsetMs),
  ],
  ['synod_link_clock_error_seconds', 'Error bound of the clock offset', link => seconds(link.clock?.errorMs)],
]

const counters: readonly Row<`${string}_total`>[] = [
  ['synod_link_connections_total', 'Connections established with the peer', link => link.links],
  ['synod_link_sent_messages_total', 'Messages sent to the peer', link => link.sent],
  ['synod_link_received_messages_total', 'Messages received from the peer', link => link.received],
  ['synod_link_dropped_messages_total', 'Messages that the link dropped', link => link.dropped],
  ['synod_link_sent_bytes_total', 'Bytes sent to the peer', link => link.sentBytes],
  ['synod_link_received_bytes_total', 'Bytes received from the peer', link => link.receivedBytes],
]

export function linkMetrics(links: readonly LinkStatus[]): readonly Metric[] {
  /** Without the peers of which there is no value yet. */
  const each = (read: Row[2]): Sample[] =>
    links.flatMap(link => {
      const value = read(link)
      return value === undefined ? [] : [{ labels: { peer: link.peer }, value }]
    })
  return [
    ...gauges.map(([name, help, value]) => gauge(name, help, each(value))),
    ...counters.map(([name, help, value]) => counter(name, help, each(value))),
  ]
}
