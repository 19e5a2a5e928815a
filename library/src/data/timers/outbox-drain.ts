/** [OB6] Until an upgrade from 0.8.0 is finalized, requests stay in the outbox of their sender, where that release can deliver them. */
import type { TimerFailure } from '../model/actors/draft-timers.ts'
import { type DeliveryPorts, deliver, type Pending } from './delivery.ts'
import type { Agenda } from './model/agenda.ts'
import { isMessage, type OutboxRequest } from './model/timers.ts'
import { changeOutbox, heldByImports, outboxOf, type Sender } from './outbox.ts'

const batchSize = 25

/**
 * Resolves to the first failure. `outbox` may be outdated: it only grows at its end, so it still has all requests that precede any
 * of its own.
 */
export async function drainOutbox(
  ports: DeliveryPorts,
  { actor, key }: Sender,
  outbox: readonly OutboxRequest[],
): Promise<TimerFailure | undefined> {
  const { held, failure } = await heldByImports(ports, outbox)
  const failures: TimerFailure[] = []
  for (const pair of Map.groupBy(outbox, one =>
    isMessage(one) ? `${one.type}/${one.key}` : one.type,
  ).values()) {
    if (pair.some(one => held.includes(one))) continue
    const items = pair.map((request): Pending => {
      // A transaction has one draft of each row.
      const own = request.type === actor.type && request.key === key ? actor : outboxOf(actor)
      // A process that already knows of the finalization may have moved earlier requests into rows.
      const take = (agenda: Agenda): boolean => !agenda.scheduled.sent && agenda.take(request) !== undefined
      return { request, take: tx => changeOutbox(tx, own, key, take) }
    })
    failures.push(...(await deliver(ports, { type: actor.type, key }, items, batchSize)))
  }
  return failures[0] ?? failure
}
