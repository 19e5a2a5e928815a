/** The messages of capacity errors: which node lacks which resource, and the remedy. */
import type { NodeId } from '@synod/runtime/protocol'
import type { CapacityReport, HeapUse } from '../gossip/messages.ts'
import { capacityOf, maxHeapShare } from './policy.ts'

type NodeReport = readonly [node: NodeId, report: CapacityReport]

export function capacityErrorText(reports: ReadonlyMap<NodeId, CapacityReport>): string {
  const lacking = (what: CapacityReport['lacks']) =>
    [...reports].filter(([, { lacks }]) => lacks === what).sort()
  return [...heapText(lacking('heap')), ...diskText(lacking('disk'))].join('. ')
}

function heapText(full: readonly NodeReport[]): string[] {
  if (full.length === 0) return []
  const usage = full.map(([node, { heap }]) => `${node} uses ${ofLimit(heap)} of its heap`)
  const smallest = Math.min(...full.map(([, { heap }]) => heap.limitBytes))
  return [
    `${usage.join(', ')}, and the limit for data is ${Math.round(100 * maxHeapShare)} %`,
    `Delete data of quorum keyspaces, if any, or restart the nodes with a larger heap: ${withHeap(2 * smallest)}`,
  ]
}

function diskText(full: readonly NodeReport[]): string[] {
  if (full.length === 0) return []
  const usage = full.map(([node, { disk }]) => `the disk of ${node} has ${inMb(disk.freeBytes)} MB left`)
  const low = Math.max(...full.map(([, { disk }]) => disk.lowBytes))
  return [
    `${usage.join(', ')}, and ${inMb(low)} MB are reserved`,
    'Free some space on the disks of the data folders, or delete data',
  ]
}

/** The largest size of a row in a batch. */
const rowBytes = 400

/** A batch is one request of up to a million rows, so its size is checked beforehand. */
export function batchCapacityError(rows: number, { disk }: Pick<CapacityReport, 'disk'>): string | undefined {
  const bytes = rows * rowBytes
  if (rows === 0 || bytes <= capacityOf({ disk })) return undefined
  return (
    `not enough capacity for ${rows} rows, which need up to ${inMb(bytes)} MB: ` +
    `the disk has ${inMb(disk.freeBytes)} MB left, and ${inMb(disk.lowBytes)} MB are reserved. Use fewer rows, or free some space`
  )
}

function withHeap(bytes: number): string {
  return `NODE_OPTIONS=--max-old-space-size=${inMb(bytes)}`
}

export function ofLimit({ usedBytes, limitBytes }: Omit<HeapUse, 'bufferBytes'>): string {
  return `${inMb(usedBytes)} of ${inMb(limitBytes)} MB`
}

export function inMb(bytes: number): number {
  return Math.round(bytes / 2 ** 20)
}
