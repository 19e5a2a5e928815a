/** The machines of one cluster as an operator manages them: addresses, configuration files, processes and the CLI. */
import assert from 'node:assert/strict'
import { rmSync } from 'node:fs'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { cli, main, until } from '../processes/cluster.fixture.ts'
import { Nodes } from '../processes/nodes.fixture.ts'
import { ballastBytes } from './ballast.ts'
import { Constraints } from './constraints.ts'
import { Credentials } from './credentials.ts'
import { type Model, vrKeyspace } from './model.ts'

export interface DeploymentOptions {
  /** Added to the environment of the nodes. */
  readonly env?: Readonly<Record<string, string>>
  /** The CLI that runs the nodes. */
  readonly program?: string
  /** Gives each node a small disk, a slow link and a low descriptor limit. */
  readonly isConstrained?: boolean
}

const portsPerBase = 8

export class Deployment {
  /** Added to the command line of every founder. */
  founderArgs: readonly string[] = []
  /** The nodes whose configuration has `readReplica`. It stays there after a promotion. */
  readonly joinedAsReadReplica = new Set<string>()
  readonly credentials: Credentials
  readonly constraints: Constraints | undefined

  readonly #founders: readonly string[]
  readonly #keyspaces: Readonly<Record<string, object>>
  readonly #env: DeploymentOptions['env']
  readonly #program: string
  readonly #addresses: Record<string, string> = {}
  readonly #nodes = new Nodes({
    members: this.#addresses,
    command: id => [
      ...(this.constraints?.nodeCommand(id) ?? [process.execPath]),
      this.#program,
      'node',
      '--config',
    ],
  })
  readonly #sparePorts: number[] = []
  /** The nodes that the CLI and clients are pointed at. Restarting nodes stay in the set. */
  readonly #inService = new Set<string>()
  #commands = 0
  #isClosed = false

  constructor(model: Model, { env, isConstrained, program = main }: DeploymentOptions) {
    this.constraints = isConstrained ? new Constraints() : undefined
    this.credentials = new Credentials(this.folder, model)
    this.#keyspaces = Object.fromEntries(model.keyspaces.map(name => [name, keyspaceSettings(name)]))
    this.#founders = model.founders
    this.#env = env
    this.#program = program
  }

  /** Contains the configuration files, logs and data folders. */
  get folder(): string {
    return this.#nodes.folder
  }

  /** Every node accepts it, also during a rotation of the secret. */
  get token(): string {
    return this.credentials.operatorToken
  }

  /** By name, or round-robin by number. */
  url(node: string | number): string {
    const ids = [...this.#inService]
    const id = typeof node === 'string' ? node : ids[node % ids.length]
    assert.ok(id, 'no node is in service')
    return `${this.credentials.scheme}://${this.#addresses[id]}`
  }

  host(id: string): string {
    return this.constraints?.host(id) ?? '127.0.0.1'
  }

  #address(id: string): string {
    const address = this.#addresses[id]
    assert.ok(address, `${id} has no address`)
    return address
  }

  async bootstrap(): Promise<void> {
    for (const id of this.#founders) await this.assignAddress(id)
    for (const id of this.#founders) this.configure(id)
    await Promise.all(this.#founders.map(id => this.start(id)))
  }

  async assignAddress(id: string): Promise<void> {
    if (this.#sparePorts.length === 0) {
      const base = await freeBasePort()
      this.#sparePorts.push(...Array.from({ length: portsPerBase }, (_, offset) => base + offset))
    }
    this.#addresses[id] = `${this.host(id)}:${this.#sparePorts.shift()}`
    await this.credentials.issue(id, this.host(id))
  }

  /** Writes the current addresses and credentials into a node's configuration file. */
  configure(id: string): void {
    const addresses = Object.entries(this.#addresses)
    const later = addresses.filter(([node]) => !this.#founders.includes(node))
    this.#nodes.configure(id, {
      members: Object.fromEntries(addresses.filter(([node]) => this.#founders.includes(node))),
      ...(later.length > 0 && { later: Object.fromEntries(later) }),
      ...(this.constraints && { listen: this.constraints.listenAddress(this.#address(id)) }),
      shop: false,
      keyspaces: this.#keyspaces,
      logFile: `${id}.log`,
      ...(this.joinedAsReadReplica.has(id) && { readReplica: true }),
      ...this.credentials.settingsOf(id),
    })
  }

  /** Resolves when `/readyz` returns 200. */
  async start(id: string): Promise<void> {
    assert.ok(!this.#isClosed, 'the deployment is closed')
    await this.constraints?.powerOn(id, this.#address(id), this.#nodes.data(id))
    this.#nodes.start(id, this.#env, this.#founders.includes(id) ? this.founderArgs : [])
    await this.#nodes.reaches(id, `${id} is ready`, async () => {
      const response = await fetch(`${this.url(id)}/readyz`)
      assert.ok(response.ok, await response.text())
      return true
    })
    this.#inService.add(id)
  }

  /** Throws if the node has crashed, or does not exit cleanly on SIGTERM. */
  async stop(id: string, signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const node = this.#nodes.running(id)
    assert.ok(node, `${id} has exited unexpectedly`)
    await this.#nodes.stop(id, signal)
    this.constraints?.powerOff(id)
    if (signal === 'SIGTERM') assert.equal(await node.ended, 0, `${id} did not exit cleanly: ${node.said()}`)
  }

  /** Throws if the node does not survive it. Does nothing without constraints. */
  async exhaustDescriptors(id: string): Promise<void> {
    const node = this.#nodes.running(id)
    assert.ok(node, `${id} has exited unexpectedly`)
    await this.constraints?.exhaustDescriptors(node.pid, this.#address(id)).catch((cause: unknown) => {
      throw new Error(`${id} did not survive without descriptors: ${cause}\n${node.said()}`, { cause })
    })
  }

  /** The same, once the copy of the data to a starting node saturates a link. */
  async exhaustDescriptorsDuringCopy(id: string): Promise<void> {
    const { constraints } = this
    if (constraints === undefined) return
    const threshold = constraints.queuedBytes + ballastBytes / 4
    await until(`the copy to ${id} saturates a link`, () => constraints.queuedBytes > threshold)
    await this.exhaustDescriptors(id)
  }

  eraseDisk(id: string): void {
    this.constraints?.eraseDisk(id)
    rmSync(this.#nodes.data(id), { recursive: true })
  }

  /** Stops a node permanently and destroys its disk. */
  async decommission(id: string, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.#inService.delete(id)
    await this.stop(id, signal)
    this.eraseDisk(id)
    if (!this.#founders.includes(id)) delete this.#addresses[id]
  }

  /** Runs a command against the next node, and returns its output. Throws if it fails. */
  async cli(...args: readonly string[]): Promise<string> {
    const line = [...args, '--url', this.url(this.#commands++)]
    const { code, stdout, stderr } = await cli(...line, ...this.credentials.cliArgs)
    assert.ok(code === 0, `cluster ${line.join(' ')} exited with ${code}: ${stderr}${stdout}`)
    return stdout
  }

  async admin<Body>(node: string | number, path: string): Promise<Body> {
    const headers = { Authorization: `Bearer ${this.credentials.operatorToken}` }
    const response = await fetch(`${this.url(node)}/admin${path}`, { headers })
    assert.ok(response.ok, `${response.url} returned ${response.status}`)
    return (await response.json()) as Body
  }

  /** Kills all nodes, and keeps their files, except those on small disks. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#nodes.stopAll('SIGKILL')
    this.constraints?.close()
  }
}

/** Few data groups keep a cluster cheap. Moves create more. */
function keyspaceSettings(name: string): object {
  if (name === vrKeyspace) return { groups: 1, replication: 'vr' }
  return { groups: name === 'kv' ? 1 : 'kv' }
}
