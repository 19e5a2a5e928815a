/** Sorts the kernel's reports into the event feed, the metrics and the log. */
import type { Escalation, NodeObserver } from '@synod/runtime/host'
import type { NodeId } from '@synod/runtime/protocol'
import type { EventRing } from '../logging/event-ring.ts'
import type { Log } from '../logging/log.ts'
import type { NodeMetrics } from '../metrics/node-metrics.ts'
import { stalledRebuildText, waitText } from './readiness.ts'

export interface WatchOptions {
  readonly node: NodeId
  readonly events: EventRing
  readonly metrics: Pick<NodeMetrics, 'kernel' | 'roundTrips'>
  readonly log: Log
  /** Called with the reason if the node cannot become ready although all peers are reachable. */
  readonly hopeless?: ((why: string) => void) | undefined
  readonly onFailure?: () => void
}

const consequences: Readonly<Record<Escalation, string>> = {
  groupRestarted: 'its group on this node restarts',
  groupStopped: 'this replica is stopped until the node restarts; the other members continue without it',
  nodeEnds: 'the node cannot run without it and exits',
}

/** Thousands of events are kept, and a message may quote an actor's input. */
const briefly = ({ message }: Error) => message.slice(0, 1_000)

export function watch({ node, events, metrics, log, hopeless, onFailure }: WatchOptions): NodeObserver {
  return {
    note(actor, name, attributes, now) {
      // This note accompanies timed-out requests, for their traces. It would flood the event log.
      if (name !== 'no quorum') events.add(now.wallMs, actor, name, attributes)
      if (name === 'state file corrupt') log('error', 'a state file is corrupt or missing', attributes)
      if (name === 'rebuild stalled')
        log('error', stalledRebuildText(String(attributes.group), String(attributes.file)), attributes)
      if (name === 'state file repaired')
        log('warn', 'a corrupt state file was repaired without loss; check the disk', attributes)
      if (name === 'needs a snapshot' && attributes.deleted !== undefined)
        log(
          'warn',
          'a state file was deleted to free disk space for a newer copy from another member',
          attributes,
        )
      if (name === 'state rebuilt') log('info', 'a state file was rebuilt', attributes)
    },
    deadLetter: (_envelope, reason) => metrics.kernel.deadLetter(reason),
    failed(actor, error, restarts) {
      metrics.kernel.failed()
      onFailure?.()
      events.add(Date.now(), actor, 'failed', { error: briefly(error), restarts })
      log('error', 'an actor failed; it restarts from its durable state', { actor, restarts, err: error })
    },
    escalated(actor, error, step) {
      metrics.kernel.escalated(step)
      events.add(Date.now(), actor, step, { error: briefly(error) })
      log('error', `an actor failed too often: ${consequences[step]}`, { actor, err: error })
    },
    turnEnded(turn) {
      metrics.kernel.turnEnded(turn)
    },
    roundTrip: (peer, tookMs) => metrics.roundTrips.record(peer, tookMs),
    waits(wait) {
      const why = waitText(node, wait)
      events.add(Date.now(), node, 'waits', { why })
      const isHopeless = wait.to === 'recover' && wait.absent.length === 0
      if (isHopeless) hopeless?.(why)
      log(isHopeless ? 'warn' : 'info', why, { ...wait })
    },
  }
}
