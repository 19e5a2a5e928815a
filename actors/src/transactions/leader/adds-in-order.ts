/**
 * Several adds of a transaction to one key: the log judges only their sum, within the tightest of their bounds. So the
 * coordinating leader first turns the bounds of each add into bounds of the sum. The sum then fits exactly if the adds
 * fit one after the other (CC5). Members of every release judge the same commands alike.
 */
import { getOrCreate, type Outbox } from '@synod/runtime/protocol'
import { unbounded } from '../../concurrency/escrow.ts'
import { itemOf } from '../../concurrency/lock-modes.ts'
import type { ReadonlyStore } from '../../replicated/state-machine.ts'
import type { RefusedOperation } from '../commands.ts'
import { evaluate, outsideLog } from '../evaluate.ts'
import type { Numbered, Share, Submit } from '../messages.ts'
import type { Operation } from '../operations.ts'
import { isLocked } from '../prepared-locks.ts'
import { type Add, workOf } from '../work.ts'

export function withAddsInOrder(submit: Submit): Submit {
  if (submit.shares.every(share => share.operations.length === 1)) return submit
  const shares = submit.shares.map(share => {
    const operations = inOrder(share.operations)
    return operations === share.operations ? share : { ...share, operations }
  })
  return shares.every((share, at) => share === submit.shares[at]) ? submit : { ...submit, shares }
}

function inOrder(operations: readonly Numbered[]): readonly Numbered[] {
  const chains = chainsOf(operations)
  if (chains.size === 0) return operations
  const changed = new Map<Operation, Operation>()
  for (const chain of chains.values()) boundSum(chain, changed)
  return operations.map(({ index, operation }) => ({
    index,
    operation: changed.get(operation) ?? operation,
  }))
}

/** The adds to each key that has several, and no other operations: with others, the log judges one after the other. */
function chainsOf(operations: readonly Numbered[]): Map<string, Add[]> {
  const chains = new Map<string, Add[]>()
  for (const { operation } of operations) {
    if (operation.op !== 'add') continue
    const item = itemOf(operation)
    getOrCreate(chains, item, () => []).push(operation)
  }
  for (const [item, chain] of chains) if (chain.length === 1) chains.delete(item)
  if (chains.size === 0) return chains
  for (const { operation } of operations) {
    if (operation.op !== 'add' && operation.op !== 'scan') chains.delete(itemOf(operation))
  }
  return chains
}

/**
 * After an add, the value must be within its bounds. In the end it differs from that value by the later amounts, and so
 * do the bounds. A missing key is created by the first add.
 */
function boundSum(chain: readonly Add[], changed: Map<Operation, Operation>): void {
  const { initial: first } = chain[0] ?? {}
  const isExact = sumsOf(chain).every(Number.isSafeInteger)
  let later = 0n
  for (const add of chain.toReversed()) {
    const { min = unbounded.min, max = unbounded.max, initial, ...rest } = add
    changed.set(add, {
      ...rest,
      // The log would add amounts beyond the safe integers inexactly. No value is within these bounds.
      min: isExact ? shifted(min, later) : beyond,
      max: shifted(max, later),
      ...(first !== undefined && { initial: first }),
      sent: { min, max, ...(initial !== undefined && { initial }) },
    })
    later += BigInt(add.amount)
  }
}

function sumsOf(chain: readonly Add[]): number[] {
  let sum = 0
  return chain.map(({ amount }) => (sum += amount))
}

/** The first integer that no value reaches. */
const beyond = Number.MAX_SAFE_INTEGER + 1

function shifted(bound: number, by: bigint): number {
  return Math.max(-beyond, Math.min(beyond, Number(BigInt(bound) + by)))
}

/**
 * The first operation that is impossible now, if adds were brought into order. The log would name the first add to the
 * key, and the bounds of the sum. Undefined if all are possible, or if prepared transactions leave that open.
 */
export function refusalInOrder(
  store: ReadonlyStore,
  out: Pick<Outbox, 'clusterVersion'>,
  operations: readonly Numbered[],
): RefusedOperation | undefined {
  if (!operations.some(isChained)) return undefined
  const sent = operations.map(({ index, operation }) => ({ index, operation: asSent(operation) }))
  // If a key is also read, its operations are judged one after the other.
  const reads = operations.filter(isChained).map(({ index, operation: { keyspace, key } }): Numbered => {
    return { index, operation: { op: 'get', keyspace, key } }
  })
  const work = workOf([...sent, ...reads])
  if (isLocked(store, work)) return undefined
  const version = Number.MAX_SAFE_INTEGER
  const evaluation = evaluate(store, work, { ...outsideLog(out), version })
  if (evaluation.verdict !== 'refused') return undefined
  const { reason, operation, detail } = evaluation
  return { reason, operation, detail }
}

function isChained({ operation }: Numbered): boolean {
  return operation.op === 'add' && operation.sent !== undefined
}

function asSent(operation: Operation): Operation {
  if (operation.op !== 'add' || operation.sent === undefined) return operation
  const { sent, initial: _, ...rest } = operation
  return { ...rest, ...sent }
}

const isScan = ({ operation }: Numbered) => operation.op === 'scan'
const hasScan = ({ operations }: Share) => operations.some(isScan)

/**
 * [TX17] A scan shows no adds to keys that are only added to, because other transactions may add to them at the same time.
 * So it must not follow them.
 */
export function scanAfterAdd(shares: readonly Share[]): RefusedOperation | undefined {
  if (!shares.some(hasScan)) return undefined
  const operations = shares.flatMap(share => share.operations)
  const others = new Set<string>()
  for (const { operation } of operations) if (operation.op !== 'add') others.add(itemOf(operation))
  const added = new Set<string>()
  for (const { index, operation } of operations) {
    if (operation.op === 'add' && !others.has(itemOf(operation))) added.add(itemOf(operation))
    if (operation.op !== 'scan') continue
    const start = `${operation.keyspace}/${operation.prefix}`
    const hidden = [...added].find(item => item.startsWith(start))
    if (hidden === undefined) continue
    const detail = `the scan would not show the add to ${hidden}: scan first, or also read that key with get`
    return { reason: 'invalid', operation: index, detail }
  }
  return undefined
}
