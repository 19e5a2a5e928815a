/**
 * Simulated faults as the launcher of a real cluster notes its own, so that the same readers tell their story. Each
 * fault has an id, which its end repeats.
 */
import type { Json } from '../actor.ts'

type Order = Readonly<Record<string, Json>>
type Fault = Readonly<Record<string, unknown>>

/** By the name that the trace gives the fault or its end. The lives and pauses of nodes have notes of their own. */
const orders: Readonly<Record<string, (node: string, value: unknown) => Order>> = {
  cut: notHeard,
  mend: notHeard,
  clog: late,
  unclog: late,
  skewMs: (node, ms) => ({ id: `skew-${node}`, text: `the clock of ${node} is ${wrong(Number(ms))}` }),
  stopClock: stillClock,
  startClock: stillClock,
  slowNodeMs: (node, ms) => ({ id: `slow-node-${node}`, text: `${node} is slow${by(ms)}` }),
  slowDiskMs: (node, ms) => ({ id: `slow-disk-${node}`, text: `the disk of ${node} is slow${by(ms)}` }),
  failCommit: node => ({ id: `fail-commit-${node}`, text: `the next commit of ${node} fails` }),
  fillDisk: fullDisk,
  freeDisk: fullDisk,
  slowStateFilesMs: node => ({ id: `slow-state-${node}`, text: `the checkpoints of ${node} are slow` }),
  failStateFile: (node, failure) => ({
    id: `fail-state-${node}`,
    text: `a state file of ${node} fails: ${failure}`,
  }),
  corruptStateFiles: (node, actor) => ({
    id: `corrupt-state-${node}`,
    text: `the state file of ${actor} on ${node} is corrupt`,
  }),
  closeSnapshots: node => ({ id: `close-snapshots-${node}`, text: `the snapshots of ${node} are closed` }),
  flipBit: node => ({ id: `flip-bit-${node}`, text: `a bit on the disk of ${node} flips` }),
}

/** Undefined if the node notes it itself. */
export function orderOf(node: string, fault: Fault): Order | undefined {
  const [[name, value] = ['', undefined]] = Object.entries(fault)
  if (name === '') return { id: 'all', text: 'the time of faults' }
  return orders[name]?.(node, value)
}

function notHeard(from: string, to: unknown): Order {
  return { id: `cut-${from}-${to}`, kind: 'partition', sides: [[from], [String(to)]], oneWay: true }
}

function late(from: string, to: unknown): Order {
  return { id: `clog-${from}-${to}`, kind: 'delay', from, to: String(to) }
}

function stillClock(node: string): Order {
  return { id: `clock-${node}`, text: `the clock of ${node} stands still` }
}

function fullDisk(node: string): Order {
  return { id: `disk-${node}`, text: `the disk of ${node} is full` }
}

/** Nothing at the end of the fault. */
function by(ms: unknown): string {
  return Number(ms) > 0 ? `, by ${Math.round(Number(ms))} ms for each turn` : ''
}

/** `2.5 s behind` */
function wrong(ms: number): string {
  return `${Math.abs(Math.round(ms / 100) / 10)} s ${ms < 0 ? 'behind' : 'ahead'}`
}
