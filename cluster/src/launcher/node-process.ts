/**
 * The launcher's view of a node, or of the dashboard: its process, and whether it should run. After an unexpected exit,
 * the process is restarted: a second later if it had been ready, otherwise after growing delays. After a fault, it is
 * not. A node that refuses to start tries again after growing delays, or as soon as its port is free.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync } from 'node:fs'
import { dirname } from 'node:path'
import { fileURLToPath } from 'node:url'
import { errorMessage, type Json } from '@synod/runtime/protocol'
import { type FaultRequest, withFirstFaults } from '../node/admin/faults.ts'
import { nodeEnvironment } from '../process/node-flags.ts'
import type { ToLauncher } from '../process/parent.ts'
import { type ProcessId, processId } from '../process/process-id.ts'
import { exitReason, memoryKills } from './exit-reason.ts'
import { openOutput } from './output-file.ts'
import { takenNow, tryPort } from './port.ts'

export type NodeState = 'starting' | 'ready' | 'paused' | 'waiting' | 'killed' | 'refused' | 'stopped'

/** Creates the processes of one node. */
export interface Program {
  spawn(
    node: NodeProcess,
    faults: readonly FaultRequest[],
    heard: (message: ToLauncher) => void,
  ): ChildProcess
  /** The last lines that the latest process has printed. Default: the end of the log file. */
  lastOutput?(): string
}

export interface NodeSpec {
  readonly id: string
  readonly url: string
  readonly program: Program
  /** Writes the configuration file again, with its folder. */
  readonly configure: () => void
  readonly logFile: string
  readonly listen: { readonly host: string; readonly port: number }
  /** Whether to restart the node after an unexpected exit. */
  readonly restart: boolean
  /** After this many unexpected exits in a row, the node stays down. Default: no limit. */
  readonly maxFailures?: number
}
export interface NodeStatus {
  readonly id: string
  readonly url: string
  readonly state: NodeState
  readonly pid: number | null
  /** How many restarts followed unexpected exits. */
  readonly restarts: number
  readonly detail: string
  /** Since when it has been in this state, in Unix milliseconds. */
  readonly sinceMs?: number
}

export const nodeProgram = fileURLToPath(new URL('../node/main.ts', import.meta.url))
const firstBackoffMs = 1000
const longestBackoffMs = 30_000
const portLookMs = 1000
/** A process that was ready for this long has ended a series of failures. */
const stableAfterMs = 60_000

/** Tells what happened to the process, for the story of the cluster. */
export type Note = (name: string, attributes: Readonly<Record<string, Json>>) => void

const byFault = 'by a fault'

export class NodeProcess {
  readonly spec: NodeSpec
  /** What is broken in the node from its start on. */
  firstFaults: () => readonly FaultRequest[] = () => []
  readonly #changed: (node: NodeProcess) => void
  readonly #note: Note
  #child: ChildProcess | undefined
  #id: ProcessId | undefined
  #state: NodeState = 'stopped'
  /** The state before the pause: ready or starting. */
  #beforePause: NodeState = 'starting'
  #detail = ''
  #takenPort: number | undefined
  #sinceMs = Date.now()
  /** The reason that the process reported before it ended. */
  #failure = ''
  #restarts = 0
  #failuresInRow = 0
  #backoffMs = firstBackoffMs
  #retry: NodeJS.Timeout | undefined
  #killsBefore = 0
  #stopWhy = ''
  #isOver = false
  #crash: string | undefined
  #lastFailure = ''

  constructor(spec: NodeSpec, changed: (node: NodeProcess) => void, note: Note) {
    this.spec = spec
    this.#changed = changed
    this.#note = note
  }

  get state(): NodeState {
    return this.#state
  }
  /** The process that runs now. */
  get process(): ProcessId | undefined {
    return this.#id
  }
  get isPortTaken(): boolean {
    return this.#state === 'refused' && this.#takenPort === this.spec.listen.port
  }

  get detail(): string {
    return this.#detail
  }
  /** Why the latest process could not start or has died. Empty while it runs. */
  get lastFailure(): string {
    return this.#lastFailure
  }
  /** The id of the fault that killed the process at a certain step, until it starts again. */
  get crash(): string | undefined {
    return this.#crash
  }

  status(): NodeStatus {
    const { id, url } = this.spec
    return {
      id,
      url,
      state: this.#state,
      pid: this.#id?.pid ?? null,
      restarts: this.#restarts,
      detail: this.#detail,
      sinceMs: this.#sinceMs,
    }
  }

  /** A killed process may take seconds to end, for example in an fsync. The new one follows it. */
  start(): void {
    if (this.#child !== undefined && this.#state === 'killed') {
      this.#set('waiting', 'waiting for the killed process to exit')
    }
    if (this.#child !== undefined || this.#isOver) return
    clearTimeout(this.#retry)
    let child: ChildProcess
    try {
      child = this.spec.program.spawn(this, this.firstFaults(), message => this.#heard(message))
    } catch (error) {
      // An error thrown from here would end the launcher, and with it the nodes that serve.
      this.#startLater(`cannot start: ${errorMessage(error)}`)
      return
    }
    this.#child = child
    this.#id = child.pid === undefined ? undefined : processId(child.pid)
    this.#failure = ''
    this.#lastFailure = ''
    this.#crash = undefined
    this.#killsBefore = memoryKills()
    this.#note('starts', { pid: child.pid ?? null })
    this.#set('starting', '')
    child.once('error', error => this.#ended(child, error.message))
    // After its last message, unlike `exit`.
    child.once('close', (code, signal) => this.#ended(child, signal ?? `exit code ${code}`))
  }

  /** Like `kill -9`. The node stays down until it is started. */
  kill(): void {
    clearTimeout(this.#retry)
    const running = this.#child !== undefined
    this.#set('killed', byFault)
    if (running) this.#child?.kill('SIGKILL')
  }

  pause(): boolean {
    if (this.#state !== 'ready' && this.#state !== 'starting') return false
    this.#beforePause = this.#state
    this.#child?.kill('SIGSTOP')
    this.#note('paused', { why: byFault })
    this.#set('paused', byFault)
    return true
  }

  resume(): boolean {
    if (this.#child === undefined || this.#state !== 'paused') return false
    this.#child.kill('SIGCONT')
    this.#note('resumed', {})
    this.#set(this.#beforePause, '')
    return true
  }

  /** Asks the process to stop, and kills it if it does not end in time. */
  async stop(withinMs: number, why = 'stopped'): Promise<void> {
    clearTimeout(this.#retry)
    this.#stopWhy = why
    this.#failuresInRow = 0
    const child = this.#child
    this.#set('stopped', '')
    if (child === undefined) return
    const gone = new Promise(resolve => child.once('close', resolve))
    child.kill('SIGCONT')
    child.kill('SIGTERM')
    const force = setTimeout(() => child.kill('SIGKILL'), withinMs)
    await gone
    clearTimeout(force)
  }

  /** Stops the process for good: no fault starts it again. */
  end(withinMs: number): Promise<void> {
    this.#isOver = true
    return this.stop(withinMs)
  }

  #heard(message: ToLauncher): void {
    // The last words of a killed process do not hold for the one that follows it.
    if (this.#state === 'waiting') return
    switch (message.type) {
      case 'listening':
        return
      case 'ready':
        this.#backoffMs = firstBackoffMs
        this.#note('ready', {})
        if (this.#state === 'paused') this.#beforePause = 'ready'
        else if (this.#state === 'starting') this.#set('ready', '')
        return
      case 'refused':
        this.#note('refused', { why: message.message })
        // It stays down, so there is nothing to try again.
        if (this.#state === 'killed' || this.#state === 'stopped') return
        this.#takenPort = message.takenPort
        this.#set('refused', message.message)
        return
      case 'troubled':
        if (this.#state === 'ready' || this.#state === 'starting') this.#set(this.#state, message.message)
        return
      case 'crashes':
        this.#crash = message.fault
        if (this.#state !== 'stopped') this.#set('killed', byFault)
        return
      case 'failing':
        this.#failure = `: ${message.message}`
        return
    }
  }

  #ended(child: ChildProcess, how: string): void {
    if (this.#child !== child) return
    this.#child = undefined
    this.#id = undefined
    if (this.#state === 'refused') {
      this.#afterRefusal()
      return
    }
    if (this.#state === 'killed' || this.#state === 'stopped' || this.#state === 'waiting') {
      this.#note('ended', { why: this.#state === 'stopped' ? this.#stopWhy : 'killed by a fault' })
      this.#sinceMs = Date.now()
      this.#changed(this)
      if (this.#state === 'waiting') this.start()
      return
    }
    if (this.#state === 'ready' && Date.now() - this.#sinceMs >= stableAfterMs) this.#failuresInRow = 0
    const why = exitReason(how, this.spec.logFile, this.#killsBefore) + this.#failure
    this.#note('ended', { why, how })
    this.#startLater(`died of ${how}${this.#failure}`)
  }

  #startLater(why: string): void {
    this.#lastFailure = why
    if (!this.spec.restart) {
      this.#set('stopped', why)
      return
    }
    if (this.#givesUp(why)) return
    this.#set('waiting', `${why}; restarting in ${this.#backoffMs / 1000} s`)
    this.#startAfterDelay()
  }

  /** Counts a failure, and stops the node if it was the last one allowed. */
  #givesUp(why: string): boolean {
    const { maxFailures = Number.POSITIVE_INFINITY, logFile } = this.spec
    this.#failuresInRow += 1
    if (this.#failuresInRow < maxFailures) return false
    const remedy = `see ${logFile}, and start it again with upgrade --restart`
    this.#set('stopped', `${why}; not restarted after ${maxFailures} failures in a row; ${remedy}`)
    return true
  }

  #startAfterDelay(): void {
    this.#retry = setTimeout(() => {
      this.#restarts += 1
      this.start()
    }, this.#backoffMs)
    this.#backoffMs = Math.min(this.#backoffMs * 2, longestBackoffMs)
  }

  /** The reason may be solved while the other nodes serve: they need not stop for this one. */
  #afterRefusal(): void {
    const { restart } = this.spec
    if (this.isPortTaken) this.#waitForPort()
    else if (restart) {
      if (this.#givesUp(this.#detail)) return
      this.#set('refused', `${this.#detail}; retrying in ${this.#backoffMs / 1000} s`)
      this.#startAfterDelay()
    } else this.#changed(this)
  }

  #waitForPort(): void {
    const detail = takenNow(this.spec)
    if (this.#state !== 'waiting' || this.#detail !== detail) {
      this.#note('waits', { why: detail })
      this.#set('waiting', detail)
    }
    clearTimeout(this.#retry)
    this.#retry = setTimeout(() => void this.#lookAtPort(), portLookMs)
  }

  async #lookAtPort(): Promise<void> {
    const { host, port } = this.spec.listen
    const isFree = await tryPort(host, port).then(
      () => true,
      () => false,
    )
    // A fault or a stop may have happened in the meantime.
    if (this.#state !== 'waiting' || this.#child !== undefined) return
    if (isFree) this.start()
    else this.#waitForPort()
  }

  #set(state: NodeState, detail: string): void {
    if (state !== this.#state) this.#sinceMs = Date.now()
    this.#state = state
    this.#detail = detail
    this.#changed(this)
  }
}

export interface OwnProgramOptions {
  readonly file: string
  /** The program's first argument. */
  readonly configFile: string
  /** Flags for V8. */
  readonly flags: readonly string[]
  /** Whether a new cluster may begin without the members that are missing. */
  readonly begin?: boolean | undefined
}

/** A node of the shop, or the dashboard. */
export function ownProgram({ file, configFile, flags, begin }: OwnProgramOptions): Program {
  return {
    spawn({ spec }, faults, heard) {
      // A node whose folder was deleted starts with an empty one, and recovers from the others.
      if (!existsSync(configFile)) spec.configure()
      const output = openOutput(spec.logFile)
      try {
        return spawn(process.execPath, [...flags, file, configFile, ...(begin ? ['--begin'] : [])], {
          // Not the launcher's working directory: that folder may be gone, and then no process can start in it.
          cwd: dirname(configFile),
          stdio: ['ignore', output, output, 'ipc'],
          env: { ...nodeEnvironment, ...process.env, ...withFirstFaults(faults) },
        }).on('message', message => heard(message as ToLauncher))
      } finally {
        if (output !== 'ignore') closeSync(output)
      }
    },
  }
}
