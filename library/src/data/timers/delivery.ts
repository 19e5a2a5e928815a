/** [WT8, OB1] Calls the receiver of a pair for its messages, or starts its runs, in as few transactions as possible. */

import type { Log } from '@synod/cluster/node/logging/log.ts'
import { usageError } from '@synod/runtime/protocol'
import { storedRequest } from '../../runs/jobs/model/arguments.ts'
import { messageOf } from '../../runs/journal/errors.ts'
import { CallMeter, type FunctionStats } from '../calls/function-stats.ts'
import { Backlogged } from '../calls/timer-backlog.ts'
import { fileActor } from '../files/model/file-actor.ts'
import { isFileDeletion, listsFile } from '../files/model/format.ts'
import type { Groups } from '../groups/groups.ts'
import type { Actor } from '../model/actors/definition.ts'
import type { TimerFailure } from '../model/actors/draft-timers.ts'
import { rowKey } from '../model/actors/keys.ts'
import { RecordNotFound } from '../model/actors/records.ts'
import type { Registry } from '../model/actors/registry.ts'
import type { Caller } from '../model/environment.ts'
import { type FunctionName, functionName, labelOf } from '../model/function-names.ts'
import type { Store } from '../store/store.ts'
import type { Drafts } from '../transactions/drafts.ts'
import type { RetryTimes } from './model/retry-times.ts'
import { describeRequest, isMessage, type Message, type OutboxRequest } from './model/timers.ts'

export interface SenderName {
  readonly type: string
  readonly key: string
}

export interface DeliveryPorts {
  readonly store: Store
  readonly groups: Groups
  readonly registry: Registry
  readonly stats: FunctionStats | undefined
  readonly log: Log
  readonly retries: RetryTimes
  /** For one request. */
  caller(): Promise<Caller>
  /** [WT20] Runs in `trace`, if given. It does not wait for missed timer runs. */
  transaction<Result>(
    body: (tx: Drafts) => Promise<Result>,
    sender: SenderName,
    details?: { readonly trace: OutboxRequest['trace']; readonly label: string | undefined },
  ): Promise<Result>
}

export interface Pending {
  readonly request: OutboxRequest
  /** Removes the request. Resolves to false if another process has done that. */
  take(tx: Drafts): Promise<boolean>
}

export interface Failed<Item> extends TimerFailure {
  readonly item: Item
}

/**
 * [OB2, WT9] Resolves to the requests that have failed alone. A message that fails is the last one tried. After a failure, the
 * transactions start with one request, and then double. `size` is that of the first.
 */
export async function deliver<Item extends Pending>(
  ports: DeliveryPorts,
  sender: SenderName,
  items: readonly Item[],
  size: number,
): Promise<Failed<Item>[]> {
  const { nowMs } = ports.store.environment
  const failed: Failed<Item>[] = []
  for (let at = 0; at < items.length; ) {
    const item = items[at] as Item
    const { request } = item
    const batch = items.slice(at, at + size)
    const otherTrace = batch.findIndex(one => one.request.trace?.traceparent !== request.trace?.traceparent)
    if (otherTrace > 0) batch.length = otherTrace
    const startMs = nowMs()
    try {
      for (const message of await commitBatch(ports, sender, batch))
        meterOf(ports, message)?.end(nowMs() - startMs)
      at += batch.length
      size = Math.min(2 * size, items.length)
    } catch (thrown) {
      size = 1
      if (batch.length > 1) continue
      const error = thrown ?? new Error('its method has thrown nothing')
      const isExpected = error instanceof Backlogged
      failed.push({
        item,
        timer: describeRequest(request),
        error,
        isRequest: true,
        ...(isExpected && { isExpected }),
      })
      at += 1
      if (!isMessage(request)) continue
      if (!isExpected) countFailure(meterOf(ports, request), sender, request, error, nowMs() - startMs)
      break
    }
  }
  return failed
}

/** Resolves to the messages that it has delivered. */
async function commitBatch(
  { registry, transaction, log }: DeliveryPorts,
  sender: SenderName,
  batch: readonly Pending[],
): Promise<readonly Message[]> {
  const { request: first } = batch[0] as Pending
  const discarded = new Set<OutboxRequest>()
  const apply = async (tx: Drafts, request: OutboxRequest): Promise<unknown> => {
    const { type, key, args } = request
    if (!isMessage(request)) {
      const runType = registry.runTypes.get(type)
      if (runType === undefined) throw usageError(`run type ${type} is not registered: add it to \`runs\``)
      return tx.run(runType, key, args as never, storedRequest)
    }
    // [FL12] An import may have restored the owner since its deletion.
    if (isFileDeletion(request) && listsFile(await tx.inspect(args as string), rowKey(type, key)))
      return undefined
    const receiver = receiverOf(registry, type)
    if (receiver === undefined) throw usageError(`actor type ${type} is not registered: add it to \`actors\``)
    return tx.call(receiver, key, { name: request.method, args }).catch((error: unknown) => {
      if (!(error instanceof RecordNotFound)) throw error
      discarded.add(request)
    })
  }
  const body = async (tx: Drafts): Promise<OutboxRequest[]> => {
    discarded.clear()
    const isTaken = await Promise.all(batch.map(({ take }) => take(tx)))
    const requests = batch.filter((_, at) => isTaken[at]).map(({ request }) => request)
    // The rows are read concurrently. The methods of one actor still run in the order of their calls, and so do starts (JB2).
    await Promise.all(requests.map(request => apply(tx, request)))
    return requests
  }
  const label = isMessage(first) ? labelOf(nameOf(first)) : undefined
  const requests = await transaction(body, sender, { trace: first.trace, label })
  const [lost] = discarded
  if (lost !== undefined) {
    const others = discarded.size > 1 ? `, and ${discarded.size - 1} more,` : ''
    const text = `${describeRequest(lost)} of ${sender.type} ${sender.key}${others} was discarded, because its record does not exist`
    log('warn', text, { actor: sender.type, key: sender.key })
  }
  return requests.filter(isMessage)
}

/** [FL6] Every process can delete a file. */
export function receiverOf(registry: Registry, type: string): Actor | undefined {
  return type === fileActor.type ? fileActor : registry.actors.get(type)
}

function nameOf({ type, method }: Message): FunctionName {
  return functionName('message', `${type}.${method}`)
}

function meterOf({ stats }: DeliveryPorts, message: Message): CallMeter | undefined {
  return stats && new CallMeter(stats, nameOf(message))
}

/** The Functions page shows the last error, which must tell the operator where the message is. */
function countFailure(
  meter: CallMeter | undefined,
  sender: SenderName,
  { id }: Message,
  error: unknown,
  ms: number,
): void {
  const located = new Error(`message ${id} of ${sender.type} ${sender.key}: ${messageOf(error)}`)
  meter?.fail(Object.assign(located, { name: error instanceof Error ? error.name : 'Error' }))
  meter?.end(ms)
}
