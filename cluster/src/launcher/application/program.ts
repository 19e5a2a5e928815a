/** Spawns the processes of one member of an application. `NodeProcess` supervises them. */
import { type ChildProcess, spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import type { Duplex, Readable } from 'node:stream'
import { rehearsalVariable } from '../../config/rehearsal.ts'
import type { FaultRequest } from '../../node/admin/faults.ts'
import { LogOutput } from '../../node/logging/log-output.ts'
import {
  channelDescriptor,
  type FromMember,
  type Greeting,
  launcherVariable,
} from '../../process/launcher-channel.ts'
import type { ToLauncher } from '../../process/parent.ts'
import type { NodeProcess, Program } from '../node-process.ts'

export const outputLog = 'output.log'

export interface MemberSettings {
  readonly file: string
  readonly cwd: string
  /** For `SYNOD_OPTIONS`. */
  readonly options: Greeting['options']
  readonly secretFile: string
  readonly acceptedSecretFile: string | undefined
  /** The address on which the program should listen, and the one at which the other members reach it. */
  readonly host: string
  readonly listen: Greeting['listen']
  readonly service: string
  readonly hasFaults: boolean
  /** Undefined if the program may use its own backup options. */
  readonly backups: string | undefined
  readonly logFile: string
}

/** The time that a program has for calling `join`, and then for listening. */
const stepTimeoutMs = 30_000
/** After this time, the user learns which step the launcher is waiting for. */
const noticeAfterMs = 5000
const timeouts = {
  join:
    `the program has not called join within ${stepTimeoutMs / 1000} s; it must call it at startup, ` +
    'in its main thread, and use the same release of synod as this command',
  listen:
    `the server that was passed to join does not listen after ${stepTimeoutMs / 1000} s; ` +
    'call server.listen(Number(process.env.PORT ?? 3000), process.env.HOST) before you await app.ready or any call',
}
/** Enough for the message and the stack of an uncaught exception. */
const maxLastLines = 40
const maxLineLength = 16_384
/** A descendant in its own process group can keep the pipes open after the program has exited. */
const lastOutputMs = 1000

export class MemberProgram implements Program {
  readonly #settings: () => MemberSettings
  readonly #print: (line: string) => void
  readonly #notify: (line: string) => void
  #lastLines: string[] = []

  /** `print` receives the program's output, and `notify` the launcher's remarks on it. */
  constructor(settings: () => MemberSettings, print: (line: string) => void, notify: (line: string) => void) {
    this.#notify = notify
    this.#settings = settings
    this.#print = print
  }

  lastOutput(): string {
    return this.#lastLines.join('\n').trim()
  }

  spawn(
    node: NodeProcess,
    faults: readonly FaultRequest[],
    heard: (message: ToLauncher) => void,
  ): ChildProcess {
    const settings = this.#settings()
    const { file, cwd, options, listen, hasFaults, secretFile, logFile } = settings
    const greeting: Greeting = {
      options: { ...options, secret: readFileSync(secretFile, 'utf8').trim() },
      listen,
      faults: hasFaults ? faults : undefined,
    }
    // Without flags, which the program's workers and child processes would inherit. In its own process group, so that
    // Ctrl-C reaches only the launcher, and the watchdog reaches the program's descendants.
    const child = spawn(process.execPath, [file], {
      cwd,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe', 'pipe'],
      env: environmentOf(settings),
    })
    this.#lastLines = []
    if (child.pid === undefined) return child
    startWatchdog(child, this.#notify)
    this.#collectOutput(child, logFile)
    followStartup(child, greeting, node, heard, this.#notify)
    child.once('exit', () => {
      const close = (): void => {
        for (const stream of child.stdio) stream?.destroy()
      }
      setTimeout(close, lastOutputMs).unref()
    })
    return child
  }

  #collectOutput(child: ChildProcess, logFile: string): void {
    const log = new LogOutput(logFile)
    child.once('close', () => log.close())
    for (const stream of [child.stdout, child.stderr] as Readable[]) {
      readLines(stream, line => {
        log.write(`${line}\n`)
        if (this.#lastLines.push(line) > maxLastLines) this.#lastLines.shift()
        this.#print(line)
      })
    }
  }
}

function environmentOf(settings: MemberSettings): NodeJS.ProcessEnv {
  return {
    ...process.env,
    SYNOD_OPTIONS: JSON.stringify(settings.options),
    SYNOD_SECRET_FILE: settings.secretFile,
    SYNOD_ACCEPTED_SECRET_FILE: settings.acceptedSecretFile,
    SYNOD_SERVICE_URL: settings.service,
    PORT: String(settings.listen.port),
    HOST: settings.host,
    [launcherVariable]: String(process.pid),
    [rehearsalVariable]: settings.backups,
  }
}

/**
 * Kills the program's process group when the program or the launcher has exited: either one closes the shell's
 * input. The program could not do this itself while it is paused, or in an endless loop.
 */
function startWatchdog(child: ChildProcess, notify: (line: string) => void): void {
  const script = 'read -r line; kill -s KILL -- "-$1"'
  const watchdog = spawn('/bin/sh', ['-c', script, 'synod-watchdog', String(child.pid)], {
    cwd: '/',
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore'],
  })
  watchdog.once('error', ({ message }) =>
    notify(`warning: this process can outlive its launcher: ${message}`),
  )
  child.once('exit', () => watchdog.stdin?.destroy())
}

/** Passes on the member's reports, and rejects a program that does not take its next step in time. */
function followStartup(
  child: ChildProcess,
  greeting: Greeting,
  node: NodeProcess,
  heard: (message: ToLauncher) => void,
  notify: (line: string) => void,
): void {
  let timer: NodeJS.Timeout | undefined
  let notice: NodeJS.Timeout | undefined
  const expect = (step: keyof typeof timeouts | undefined): void => {
    clearTimeout(timer)
    clearTimeout(notice)
    if (step === undefined) return
    notice = setTimeout(() => notify(`waiting for the program to call ${step}`), noticeAfterMs)
    timer = setTimeout(() => {
      if (node.state === 'paused') return expect(step)
      if (node.state !== 'starting') return
      heard({ type: 'refused', message: timeouts[step] })
      child.kill('SIGKILL')
    }, stepTimeoutMs)
  }
  expect('join')
  child.once('close', () => expect(undefined))
  const channel = child.stdio[channelDescriptor] as Duplex
  channel.write(`${JSON.stringify(greeting)}\n`)
  readLines(channel, line => {
    const message = parseReport(line)
    if (message === undefined) return
    if (message.type === 'joining' || message.type === 'listening') expect(undefined)
    else if (message.type === 'joined') expect('listen')
    else heard(message)
  })
}

/** Undefined for anything else that the program writes to the descriptor. */
function parseReport(line: string): FromMember | undefined {
  try {
    return JSON.parse(line) ?? undefined
  } catch {
    return undefined
  }
}

/** Splits longer lines, so that output without line breaks cannot fill the launcher's memory. */
function readLines(stream: Readable, onLine: (line: string) => void): void {
  let rest = ''
  stream.setEncoding('utf8').on('data', (text: string) => {
    const lines = (rest + text).split('\n')
    rest = lines.pop() ?? ''
    if (rest.length > maxLineLength) {
      lines.push(rest)
      rest = ''
    }
    for (const line of lines) onLine(line)
  })
  const flush = (): void => {
    if (rest !== '') onLine(rest)
    rest = ''
  }
  // A process that exits without reading its greeting resets the connection. Its exit is reported separately.
  stream.on('end', flush).on('close', flush).on('error', flush)
}
