/** The part of `join` in a process of `synod start --app`: it checks the options, and reports to the launcher. */
import type { Server } from 'node:http'
import { isIP } from 'node:net'
import { Server as TlsServer } from 'node:tls'
import { isDeepStrictEqual } from 'node:util'
import { faultRules } from '@synod/cluster/node/admin/faults.ts'
import type { HostedNode, Parts } from '@synod/cluster/node/host.ts'
import { reportReadiness } from '@synod/cluster/node/report-readiness.ts'
import { exitCode } from '@synod/cluster/process/failure.ts'
import {
  type Greeting,
  type LauncherChannel,
  launcherChannel,
} from '@synod/cluster/process/launcher-channel.ts'
import { errorMessage } from '@synod/runtime/errors'
import { monotonicMs } from '@synod/runtime/host'
import type { JoinOptions } from './join-options.ts'

/** An error message may quote an actor's input. */
const maxReasonLength = 300
const example = "join({ actors, data: 'data', server, ...optionsFromEnvironment() })"

export class LaunchedMember {
  readonly #channel: LauncherChannel
  readonly #server: Server

  /**
   * Undefined without a launcher, and for a further cluster of the program. If the options are not the launcher's, it
   * ends the process, before `join` has touched a folder.
   */
  static of(options: JoinOptions): LaunchedMember | undefined {
    const channel = launcherChannel()
    if (channel === undefined) return undefined
    if (!channel.isClaimed) claim(channel, options)
    const { server, data } = options
    return server && data === channel.greeting.options.data ? new LaunchedMember(channel, server) : undefined
  }

  private constructor(channel: LauncherChannel, server: Server) {
    this.#channel = channel
    this.#server = server
  }

  /** Only the launcher can grant faults, because an option or a variable could be copied into a deployment. */
  parts(): Parts {
    const { greeting, send } = this.#channel
    return {
      hopeless: message => send({ type: 'troubled', message }),
      ...(greeting.faults && {
        faults: faultRules(greeting.faults, monotonicMs()),
        onCrash: ({ id }) => send({ type: 'crashes', fault: id }),
      }),
    }
  }

  /** Call it when `join` returns. Reports when the server listens, and then when the member is ready. */
  report(hosted: HostedNode, hasStopped: () => boolean): void {
    const { greeting, send } = this.#channel
    const onListening = (): void => {
      const problem = addressProblem(this.#server, greeting.listen)
      if (problem !== undefined) reject(this.#channel, problem)
      send({ type: 'listening' })
      void reportReadiness(hosted, send, hasStopped).catch((error: unknown) => {
        if (!hasStopped()) send({ type: 'troubled', message: errorMessage(error) })
      })
    }
    send({ type: 'joined' })
    if (this.#server.listening) onListening()
    else this.#server.once('listening', onListening)
  }
}

function claim(channel: LauncherChannel, options: JoinOptions): void {
  const problem = optionsProblem(options, channel.greeting.options)
  if (problem !== undefined) reject(channel, problem)
  channel.isClaimed = true
  channel.send({ type: 'joining' })
  process.on('uncaughtExceptionMonitor', error => {
    // A program that handles the exception continues, so this would not be the reason for its exit.
    if (process.listenerCount('uncaughtException') > 0) return
    channel.send({ type: 'failing', message: summaryOf(errorMessage(error)) })
  })
}

/** One line, for the status of the member. Its output has the whole error. */
function summaryOf(message: string): string {
  const whole = message.trim()
  const [line = ''] = whole.slice(0, maxReasonLength).split(/\r?\n/, 1)
  return line === whole ? line : `${line} …`
}

/** An exception could be caught, and the program would then run on outside its cluster. */
function reject(channel: LauncherChannel, message: string): never {
  channel.send({ type: 'refused', message })
  process.exit(exitCode.usage)
}

function optionsProblem(options: JoinOptions, expected: Greeting['options']): string | undefined {
  const names = Object.keys(expected)
  const differing = names.filter(
    name => !isDeepStrictEqual(options[name as keyof JoinOptions], expected[name]),
  )
  if (differing.includes('members') && differing.includes('data'))
    return `the program calls join without the launcher's settings; add them as the last option: ${example}`
  if (differing.length > 0)
    return `the program overrides ${differing.join(', ')} of the launcher's settings; put them last: ${example}`
  if (options.server === undefined)
    return `the program calls join without a server, so the members cannot reach each other; pass its HTTP server: ${example}`
  if (options.server instanceof TlsServer || options.tls)
    return 'the program uses TLS, which --app does not support; under the launcher, use a node:http server without the tls option'
  return undefined
}

function addressProblem(server: Server, { host, port }: Greeting['listen']): string | undefined {
  const at = server.address()
  const remedy = 'use: server.listen(Number(process.env.PORT ?? 3000), process.env.HOST)'
  if (at === null || typeof at === 'string')
    return `the program listens on ${at}, not on port ${port}; ${remedy}`
  if (at.port !== port) return `the program listens on port ${at.port}, not ${port}; ${remedy}`
  if (isIP(host) === 0 || [host, '::', '0.0.0.0'].includes(at.address)) return undefined
  return `the program listens on ${at.address}, not ${host}; ${remedy}`
}
