/** Gives each node of a deployment a small disk, a slow link and a low descriptor limit. */
import assert from 'node:assert/strict'
import { get } from 'node:http'
import { splitEndpoint } from '../../cluster/src/config/endpoint.ts'
import { until } from '../processes/cluster.fixture.ts'
import { SlowLink } from '../processes/slow-link.fixture.ts'
import { mountSmallDisk, type SmallDisk } from './small-disk.ts'

export const diskBytes = 256 << 20
const maxDescriptors = 256
/** Spans several rounds of the periodic work of a node. */
const shortageMs = 4_000

interface Machine {
  readonly link: SlowLink
  disk?: SmallDisk | undefined
}

export class Constraints {
  readonly #machines = new Map<string, Machine>()
  #isSlow = true

  /** Nodes on the same host would assume that they share a disk. */
  host(id: string): string {
    return `127.0.0.${1 + Number(id.slice(1))}`
  }

  /** Where a node listens, behind the proxy at its address. */
  listenAddress(address: string): string {
    const { host, port } = splitEndpoint(address)
    return `${host}:${port + 1}`
  }

  async powerOn(id: string, address: string, dataFolder: string): Promise<void> {
    const machine: Machine = this.#machines.get(id) ?? { link: new SlowLink() }
    this.#machines.set(id, machine)
    machine.disk ??= await mountSmallDisk(dataFolder, diskBytes)
    machine.link.isSlow = this.#isSlow
    const { host, port } = splitEndpoint(address)
    await machine.link.forward(host, port, splitEndpoint(this.listenAddress(address)).port)
  }

  /** Runs Node.js on the machine of a node. */
  nodeCommand(id: string): readonly string[] {
    const { disk } = this.#machine(id)
    assert.ok(disk, `${id} has no disk`)
    return [
      ...disk.enter,
      'prlimit',
      `--nofile=${maxDescriptors}`,
      process.execPath,
      `--import=${new URL('descriptor-shortage.ts', import.meta.url)}`,
    ]
  }

  powerOff(id: string): void {
    this.#machine(id).link.close()
  }

  eraseDisk(id: string): void {
    const machine = this.#machine(id)
    machine.disk?.destroy()
    machine.disk = undefined
  }

  /** The bytes that had to wait for a link. */
  get queuedBytes(): number {
    return [...this.#machines.values()].reduce((sum, { link }) => sum + link.queuedBytes, 0)
  }

  /** For the test's own bulk reads and writes. */
  async atFullSpeed(action: () => Promise<void>): Promise<void> {
    const setSlow = (isSlow: boolean): void => {
      this.#isSlow = isSlow
      for (const { link } of this.#machines.values()) link.isSlow = isSlow
    }
    setSlow(false)
    await action().finally(() => setSlow(true))
  }

  /** Leaves a process without a free descriptor for a while. Throws unless a connection fails meanwhile. */
  async exhaustDescriptors(pid: number, address: string): Promise<void> {
    const url = `http://${this.listenAddress(address)}/healthz`
    const endMs = performance.now() + shortageMs
    process.kill(pid, 'SIGUSR2')
    await until(
      `${address} lacks descriptors`,
      async () => !(await responds(url)) && performance.now() >= endMs,
    )
    process.kill(pid, 'SIGUSR2')
    await until(`${address} accepts connections again`, () => responds(url))
  }

  close(): void {
    for (const id of this.#machines.keys()) {
      this.powerOff(id)
      this.eraseDisk(id)
    }
  }

  #machine(id: string): Machine {
    const machine = this.#machines.get(id)
    assert.ok(machine, `${id} was never started`)
    return machine
  }
}

/** On a new connection. */
function responds(url: string): Promise<boolean> {
  return new Promise(resolve => {
    get(url, { agent: false, signal: AbortSignal.timeout(1_000) }, response => {
      response.destroy()
      resolve(true)
    }).on('error', () => resolve(false))
  })
}
