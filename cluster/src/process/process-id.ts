/** Identifies a process by its pid and its start time, so that a reused pid is not mistaken for it. */

import { spawnSync } from 'node:child_process'
import { codeOf, Failure } from './failure.ts'
import { entriesOrEmpty, readOrEmpty } from './port-holder.ts'

export interface ProcessId {
  readonly pid: number
  /** Clock ticks since boot. Empty without `/proc`. */
  readonly began: string
  /** Tells equal ticks of different boots apart. Absent without `/proc`, and in old records. */
  readonly bootId?: string | undefined
  /** Without `/proc`: the start time according to `ps`. Absent in old records. */
  readonly startedAtMs?: number | undefined
}

export function processId(pid: number): ProcessId {
  if (hasProc()) return { pid, began: beganOf(pid), bootId: bootId() }
  return { pid, began: '', startedAtMs: askPs(pid)?.startedAtMs }
}

/** `unverified`: some process has the pid, and its start time cannot be compared. */
function stateOf(id: ProcessId): 'running' | 'gone' | 'unverified' {
  const { pid, began, startedAtMs } = id
  if (!exists(pid)) return 'gone'
  if (hasProc()) {
    const isSameBoot = id.bootId === undefined || id.bootId === (bootId() ?? id.bootId)
    return began !== '' && beganOf(pid) === began && isSameBoot && !isOver(pid) ? 'running' : 'gone'
  }
  // The record is from another system.
  if (began !== '') return 'gone'
  const found = askPs(pid)
  if (found === undefined) return exists(pid) ? 'unverified' : 'gone'
  if (found.isZombie) return 'gone'
  if (startedAtMs === undefined) return 'unverified'
  return found.startedAtMs === startedAtMs ? 'running' : 'gone'
}

/** The entry of a stopped node has the pid 0, which the system takes for the caller's whole process group. */
function exists(pid: number): boolean {
  if (pid <= 0) return false
  try {
    return process.kill(pid, 0)
  } catch (error) {
    // The process belongs to another user.
    return codeOf(error) === 'EPERM'
  }
}

/** A process whose identity cannot be verified counts as alive, so that its data is left alone. */
export function isAlive(id: ProcessId): boolean {
  return stateOf(id) !== 'gone'
}

/** Signals the process unless it is gone. Throws `Failure` if its identity cannot be verified. */
export function signal(id: ProcessId, name: NodeJS.Signals): void {
  const state = stateOf(id)
  if (state === 'gone') return
  if (state === 'unverified') {
    throw new Failure(
      `cannot verify that process ${id.pid} belongs to this cluster, so it was not signalled; ` +
        'if it does, stop it yourself; otherwise delete cluster.json and launcher.lock in the data folder',
    )
  }
  try {
    process.kill(id.pid, name)
  } catch (error) {
    // It may have ended in the meantime.
    if (isAlive(id)) throw error
  }
}

interface PsEntry {
  readonly isZombie: boolean
  readonly isSuspended: boolean
  readonly startedAtMs: number
}

/** Undefined if the process is gone, or `ps` is unavailable. */
function askPs(pid: number): PsEntry | undefined {
  if (process.permission?.has('child') === false) return undefined
  const { stdout } = spawnSync('ps', ['-o', 'stat=', '-o', 'lstart=', '-p', String(pid)], {
    encoding: 'utf8',
    env: { PATH: `/bin:/usr/bin:${process.env.PATH ?? '/bin'}`, LC_ALL: 'C', TZ: 'UTC' },
    timeout: 10_000,
  })
  const [, state = '', time] = /^\s*(\S+)\s+(.+?:\d\d \d{4})/.exec(stdout ?? '') ?? []
  const startedAtMs = Date.parse(`${time} UTC`)
  if (Number.isNaN(startedAtMs)) return undefined
  return { isZombie: state.startsWith('Z'), isSuspended: state.startsWith('T'), startedAtMs }
}

const hasProc = (): boolean => beganOf(process.pid) !== ''

function bootId(): string | undefined {
  // A sandbox may hide `/proc/sys`.
  return readOrEmpty('/proc/sys/kernel/random/boot_id').trim() || undefined
}

/**
 * The fields after the command, which may contain spaces and brackets itself: the state comes first, then the parent;
 * the start time is the 20th.
 */
function statOf(pid: number): string[] {
  const stat = readOrEmpty(`/proc/${pid}/stat`)
  return stat === '' ? [] : stat.slice(stat.lastIndexOf(')') + 2).split(' ')
}
/** 0 if the process is gone, or has no parent. */
export const parentOf = (pid: number): number => Number(statOf(pid)[1] ?? 0)
/** Whether SIGSTOP has taken effect. True if the system cannot tell. */
export const isSuspended = (pid: number): boolean =>
  hasProc() ? statOf(pid)[0]?.toUpperCase() === 'T' : askPs(pid)?.isSuspended !== false
const beganOf = (pid: number) => statOf(pid)[19] ?? ''

/**
 * Whether the process is dead, but not yet waited for. A killed process becomes a zombie as soon as its first thread
 * has ended. The other threads hold its ports and files until they have ended, too.
 */
function isOver(pid: number): boolean {
  return statOf(pid)[0] === 'Z' && entriesOrEmpty(`/proc/${pid}/task`).length <= 1
}

/** Whether all processes are gone within the time. */
export async function allGone(ids: readonly ProcessId[], withinMs: number): Promise<boolean> {
  const deadline = performance.now() + withinMs
  while (ids.some(isAlive)) {
    if (performance.now() > deadline) return false
    await new Promise(resolve => setTimeout(resolve, 20))
  }
  return true
}
