/** Polls every peer once a second, and passes the reports to subscribers (README.md). */
import { alignedInterval, type RunningNode } from '@synod/runtime/host'
import type { NodeId } from '@synod/runtime/protocol'
import { type GossipReport, gossipPoll } from './messages.ts'
import { gossipAddress } from './responder.ts'

const intervalMs = 1_000

export interface GossipSubscriber {
  /** Starts each round. */
  tick(running: RunningNode): void
  onReport(peer: NodeId, report: GossipReport): void
  onUnreachable?(peer: NodeId): void
  /** The round's polls are sent. Those that failed immediately have been reported. */
  afterPoll?(): void
}

/** Requests one report from every peer. */
export function pollPeers(
  running: RunningNode,
  members: readonly NodeId[],
  subscribers: readonly GossipSubscriber[],
): void {
  for (const peer of members) {
    if (peer === running.node) continue
    running.request(gossipAddress(peer), gossipPoll, intervalMs, response => {
      for (const subscriber of subscribers) {
        if (response.outcome === 'answered') subscriber.onReport(peer, response.result as GossipReport)
        else subscriber.onUnreachable?.(peer)
      }
    })
  }
}

/** Runs the first round immediately. Subscribers are called in order. Returns a function that stops the polling. */
export function startGossip(
  running: RunningNode,
  members: () => readonly NodeId[],
  subscribers: readonly GossipSubscriber[],
): () => void {
  const round = () => {
    for (const subscriber of subscribers) subscriber.tick(running)
    pollPeers(running, members(), subscribers)
    for (const subscriber of subscribers) subscriber.afterPoll?.()
  }
  round()
  return alignedInterval(round, intervalMs).stop
}
