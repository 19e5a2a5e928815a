/** Counts the kernel's turns and troubles, as its observer hears of them. */
import {
  type DeadLetterReason,
  type Escalation,
  noDeadLetters,
  type RunningNode,
  type TurnReport,
} from '@synod/runtime/host'
import { type Durations, durationsOf, Histogram, shortBounds } from './histogram.ts'
import { counter, gauge, type Metric, type Sample } from './metric.ts'

export class KernelMetrics {
  readonly #commits = new Histogram(shortBounds)
  #events = 0
  #rows = 0
  /** The sum of the squares of the times that turns took, since `waitLately` was last asked. */
  #squaresMs = 0
  #failures = 0
  readonly #escalations: Record<Escalation, number> = { groupRestarted: 0, groupStopped: 0, nodeEnds: 0 }
  readonly #deadLetters = { ...noDeadLetters }

  turnEnded({ events, writes, commitMs, tookMs }: TurnReport): void {
    this.#events += events
    this.#squaresMs += tookMs * tookMs
    if (writes === 0) return
    this.#rows += writes
    this.#commits.record(commitMs)
  }
  /** Since the last call. */
  commitsLately(): Durations {
    return durationsOf([this.#commits.lately()])
  }
  /**
   * How long a message that arrives at any moment waits on average until the running turn has ended, in the time since
   * the last call. With a chance of `tookMs / overMs` it meets a turn, and then waits for half of it.
   */
  waitLately(overMs: number): number {
    const waitMs = overMs > 0 ? this.#squaresMs / 2 / overMs : 0
    this.#squaresMs = 0
    return waitMs
  }
  deadLetter(reason: DeadLetterReason): void {
    this.#deadLetters[reason] += 1
  }
  failed(): void {
    this.#failures += 1
  }
  escalated(step: Escalation): void {
    this.#escalations[step] += 1
  }

  metrics(node: RunningNode): readonly Metric[] {
    const stats = node.kernel?.stats()
    return [
      gauge('synod_ready', '1 while the node participates in the cluster, else 0', node.ready() ? 1 : 0),
      gauge('synod_actors', 'Actors on this node', stats?.actors ?? 0),
      gauge('synod_requests_pending', 'Actor requests awaiting a response', stats?.pendingRequests ?? 0),
      counter('synod_events_total', 'Messages and timers that actors have handled', this.#events),
      counter('synod_rows_written_total', 'Rows written to disk', this.#rows),
      {
        name: 'synod_commit_duration_seconds',
        help: 'Time to write a batch of rows and sync it to disk',
        type: 'histogram',
        samples: this.#commits.samples(),
      },
      gauge(
        'synod_commit_age_seconds',
        'Time for which the current commit has been running, or 0',
        (node.kernel?.commitAgeMs() ?? 0) / 1_000,
      ),
      counter(
        'synod_actor_failures_total',
        'Errors that restarted an actor from its durable state',
        this.#failures,
      ),
      counter(
        'synod_actor_escalations_total',
        'Escalations after repeated actor failures, by action taken',
        by('step', this.#escalations),
      ),
      counter(
        'synod_dead_letters_total',
        'Messages that were not delivered',
        by('reason', this.#deadLetters),
      ),
    ]
  }
}

function by(label: string, values: Readonly<Record<string, number>>): Sample[] {
  return Object.entries(values).map(([name, value]) => ({ labels: { [label]: name }, value }))
}
