/** What a change of keyspaces waits for: the nodes that must know it, and the rows that must be gone. */
import { setTimeout as pause } from 'node:timers/promises'
import { type BulkAnswer, type ScanAnswer, type SessionRequest, type ShardMap, session } from '@synod/actors'
import { address } from '@synod/runtime/protocol'
import type { GatewayNode } from '../gateway/node.ts'
import { unavailable } from '../gateway/problem.ts'
import type { MembersPorts } from '../members/place.ts'

export interface RowsPorts {
  readonly node: Pick<GatewayNode, 'node' | 'ask'>
  readonly clusterVersion: MembersPorts['clusterVersion']
}

const lookMs = 20
/** Nodes tell each other once a second what they have, and count for five seconds after their last word. */
const patienceMs = 7_000
const askMs = 1_000
const deadlineMs = 5_000
/** Callers wait some seconds longer for an answer. */
const clearMs = 5_000
const rowsAtOnce = 1_000

/** [KS2] Resolves when all nodes that answer have this map on their disks, or a later one. */
export async function whenStored({ epoch }: ShardMap, { clusterVersion }: RowsPorts): Promise<void> {
  const untilMs = performance.now() + patienceMs
  for (;;) {
    const late = [...clusterVersion.storedMapEpochs()].find(([, stored]) => stored < epoch)
    if (late === undefined) return
    if (performance.now() > untilMs) throw unavailable(`${late[0]} has not received the change yet`)
    await pause(lookMs)
  }
}

export async function isEmpty(keyspace: string, ports: RowsPorts): Promise<boolean> {
  return (await firstKeys(keyspace, 1, ports)).length === 0
}

/** Deletes all rows. Returns false if some are left when the time is over. */
export async function clear(keyspace: string, ports: RowsPorts): Promise<boolean> {
  const untilMs = performance.now() + clearMs
  while (performance.now() < untilMs) {
    const keys = await firstKeys(keyspace, rowsAtOnce, ports)
    if (keys.length === 0) return true
    const operations = keys.map(key => ({ op: 'delete', keyspace, key }) as const)
    const { status, detail } = await askSession<BulkAnswer>({ type: 'bulk', operations, deadlineMs }, ports)
    if (status !== 'ok') throw unavailable(detail)
  }
  return false
}

async function firstKeys(keyspace: string, limit: number, ports: RowsPorts): Promise<readonly string[]> {
  const answer = await askSession<ScanAnswer>(
    { type: 'scan', keyspace, prefix: '', limit, deadlineMs },
    ports,
  )
  if (answer.status !== 'ok') throw unavailable(answer.detail)
  return answer.entries.map(({ key }) => key)
}

async function askSession<Answer>(request: SessionRequest, { node }: RowsPorts): Promise<Answer> {
  const own = address(node.node, session.type, 'main')
  const answer = await node.ask(own, request, deadlineMs + askMs)
  if (answer.outcome !== 'answered') throw unavailable(`${node.node} did not respond in time`)
  return answer.result as Answer
}
