/** Whether ports of this machine are free, and the message for a node that waits for its own. */
import { createServer } from 'node:net'
import type { ClusterConfig } from '../config/config.ts'
import { listen } from '../node/http/listen.ts'
import { exitCode, Failure } from '../process/failure.ts'
import { portHolder } from '../process/port-holder.ts'
import { servicePort } from './addresses.ts'
import type { NodeSpec } from './node-process.ts'

/** Listens for a moment. Throws a `Failure` that names the process holding the port. */
export async function tryPort(host: string, port: number, option?: string): Promise<void> {
  const probe = createServer()
  await listen(probe, host, port, option)
  await new Promise(resolve => probe.close(resolve))
}

/** Throws `Failure` if a port is taken. If a process takes a port a moment later, the listener reports it. */
export async function refuseTakenPorts(config: ClusterConfig, hasDashboard: boolean): Promise<void> {
  const { host, port, nodes, otlpPort } = config
  // Only the dashboard listens on the base port and on the port for traces.
  for (let index = hasDashboard ? 0 : 1; index <= nodes; index++) {
    try {
      await tryPort(host, port + index)
    } catch (error) {
      if (error instanceof Failure && index > 0) throw new Failure(`n${index}: ${error.message}`)
      throw error
    }
  }
  if (config.app !== undefined) await checkServicePort(config, hasDashboard)
  if (otlpPort === undefined || !hasDashboard) return
  if (otlpPort >= port && otlpPort <= port + nodes) {
    const whose =
      otlpPort === port ? 'the base port, which already accepts traces' : `the port of n${otlpPort - port}`
    throw new Failure(`${otlpPort} is ${whose}; choose another port with --otlp-port`, exitCode.usage)
  }
  await tryPort(host, otlpPort, '--otlp-port')
}

async function checkServicePort(config: ClusterConfig, hasDashboard: boolean): Promise<void> {
  const port = servicePort(config)
  const index = port - config.port
  if (index >= (hasDashboard ? 0 : 1) && index <= config.nodes) {
    const owner = index === 0 ? 'the dashboard' : `n${index}`
    throw new Failure(
      `${port} is the port of ${owner}; choose another port with --service-port`,
      exitCode.usage,
    )
  }
  await tryPort(config.host, port, '--service-port')
}

/**
 * The message for a process of a running cluster. It cannot choose another port, because the others know it by this
 * one.
 */
export function takenNow({ id, listen: { port } }: Pick<NodeSpec, 'id' | 'listen'>): string {
  const holder = portHolder(port)
  const who = holder === undefined ? 'another process' : `process ${holder.pid}: ${holder.command}`
  return `port ${port} is taken by ${who}; stop it: ${id} starts as soon as the port is free`
}
