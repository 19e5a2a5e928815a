/** Clusters whose advertised names do not resolve for the test, and commands that get one URL. */
import './names.fixture.ts'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { cluster } from '../../cli/src/program/program.fixture.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { until } from './cluster.fixture.ts'
import { Nodes, type NodesOptions } from './nodes.fixture.ts'

export const outside = { NODE_OPTIONS: `--import ${new URL('names.fixture.ts', import.meta.url)}` }
export const inside = { ...outside, INSIDE_CLUSTER: '1', SYNOD_ALLOW_PLAINTEXT: 'true' }

interface Addresses {
  readonly base: number
  readonly ports: readonly number[]
  readonly members: Readonly<Record<string, string>>
}

export async function hiddenAddresses(): Promise<Addresses> {
  const base = await freeBasePort()
  const ports = [1, 2, 3].map(n => base + n)
  const members = Object.fromEntries(ports.map((port, at) => [`n${at + 1}`, `node.synod.invalid:${port}`]))
  return { base, ports, members }
}

export async function startHidden(
  options: Omit<NodesOptions, 'members'>,
): Promise<Addresses & { nodes: Nodes; secretFile: string }> {
  const addresses = await hiddenAddresses()
  const nodes = new Nodes({ ...options, members: addresses.members })
  onTestFinished(() => nodes.destroy())
  for (const [at, id] of nodes.ids.entries()) {
    nodes.configure(id, { listen: `127.0.0.1:${addresses.ports[at]}`, access: { requireToken: true } })
    nodes.start(id, inside)
  }
  const scheme = options.config?.tls === undefined ? 'http' : 'https'
  await allReady(addresses.ports.map(port => `${scheme}://127.0.0.1:${port}`))
  return { ...addresses, nodes, secretFile: join(nodes.folder, 'secret') }
}

export async function allReady(urls: readonly string[]): Promise<void> {
  for (const url of urls) await until(`${url} is ready`, async () => (await fetch(`${url}/readyz`)).ok)
}

/** Returns a function that runs a command line, expects success, and returns the output. */
export function commandsAt(...where: string[]): (line: string) => Promise<string> {
  return async line => {
    const { code, out, err } = await cluster(...line.split(' '), ...where)
    expect(code, `${line}: ${err}${out}`).toBe(0)
    return out + err
  }
}

export async function expectAllNodes(run: (line: string) => Promise<string>): Promise<void> {
  const { nodes } = JSON.parse(await run('status --json')) as { nodes: { pid: number; state: string }[] }
  expect(nodes).toMatchObject(Array(3).fill({ state: 'ready' }))
  expect(new Set(nodes.map(({ pid }) => pid)).size).toBe(3)
}
