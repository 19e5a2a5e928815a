/**
 * The connection between a launcher and a process of an application: lines of JSON on an inherited socket. It is not
 * the IPC channel of Node.js, so `process.send` remains the program's own, as under `node server.ts`.
 */
import { fstatSync, readSync, writeSync } from 'node:fs'
import { isMainThread } from 'node:worker_threads'
import type { ToLauncher } from './parent.ts'

export const channelDescriptor = 3
/** Holds the launcher's pid. Processes that inherit or copy it have another parent, and ignore it. */
export const launcherVariable = 'SYNOD_LAUNCHER_PID'

/** The only message of the launcher. */
export interface Greeting {
  /** The options that `join` must have received. */
  readonly options: Readonly<Record<string, unknown>> & { readonly data: string }
  readonly listen: { readonly host: string; readonly port: number }
  /** The fault rules that apply from the start. Absent unless the launcher has `--faults`. */
  readonly faults?: readonly unknown[] | undefined
}

export type FromMember =
  | ToLauncher
  /** The program has called `join` with the launcher's options. */
  | { readonly type: 'joining' }
  /** `join` has returned, and the server does not listen yet. */
  | { readonly type: 'joined' }

export interface LauncherChannel {
  readonly greeting: Greeting
  /** Whether a call of `join` has used the launcher's options. */
  isClaimed: boolean
  /** Synchronous, so that the message precedes a crash. */
  send(message: FromMember): void
}

/** The greeting can be read only once, and a process may contain several copies of this module. */
const shared = globalThis as { [key: symbol]: LauncherChannel | undefined }
const key = Symbol.for('synod.launcherChannel')

/** Undefined unless this is the main thread of a process whose parent is a launcher. */
export function launcherChannel(): LauncherChannel | undefined {
  if (!isMainThread || process.env[launcherVariable] !== String(process.ppid)) return undefined
  shared[key] ??= hasChannel() ? { greeting: readGreeting(), isClaimed: false, send } : undefined
  return shared[key]
}

function hasChannel(): boolean {
  try {
    return fstatSync(channelDescriptor).isSocket()
  } catch {
    // The descriptor is not open.
    return false
  }
}

function readGreeting(): Greeting {
  const chunks: Buffer[] = []
  while (chunks.at(-1)?.at(-1) !== 0x0a) {
    const chunk = Buffer.alloc(65_536)
    const length = readSync(channelDescriptor, chunk)
    if (length === 0) throw new Error('the launcher that started this process has exited')
    chunks.push(chunk.subarray(0, length))
  }
  return JSON.parse(Buffer.concat(chunks).toString())
}

function send(message: FromMember): void {
  try {
    writeSync(channelDescriptor, `${JSON.stringify(message)}\n`)
  } catch {
    // The launcher has exited, and its watchdog is about to kill this process.
  }
}
