/** Runs `cluster load` beside a test, and checks that the recorded history of its users can be explained. */
import assert from 'node:assert/strict'
import { type ChildProcess, spawn } from 'node:child_process'
import { copyFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { locate, type ShardMap } from '@synod/actors'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, type GroupView, main, root, until } from './cluster.fixture.ts'

/** Nodes by number, as in `RealCluster` and `Nodes`. */
export interface Reachable {
  url(node: number): string
  groups(node: number): Promise<readonly GroupView[]>
}

/** Outside the cluster's folder. Commands that name that folder count as its processes, and are killed with them. */
export function historyFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-history-'))
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }))
  return folder
}

export type WorkloadName = 'bank' | 'shop' | 'append' | 'register'

export interface LoadOptions {
  readonly users?: number
  readonly keys?: number
  /** For register and append. */
  readonly history?: string
  /** Creates new orders. Otherwise the prepared ones may run out. */
  readonly create?: boolean
}

/** Enough keys that every group has some. With 6 keys in 3 groups, one run in 11 leaves a group without any. */
const enoughKeys = 24
/** Longer than any test here: the test ends the load. */
const seconds = 3_600

/** A failed test may leave its load running. It ends with this process. */
const running = new Set<ChildProcess>()
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})

/** A running load. A failure is kept, and thrown at the end. */
export class Load {
  readonly #closed: Promise<number>
  readonly #options: LoadOptions
  readonly #child: ChildProcess
  #stdout = ''
  #stderr = ''
  #code: number | undefined

  constructor(workload: WorkloadName, url: string, options: LoadOptions) {
    this.#options = options
    const { users = 12, keys = enoughKeys, history, create } = options
    const args = ['load', workload, '--url', url, '--seconds', `${seconds}`, '--users', `${users}`]
    args.push('--keys', String(keys), ...(history === undefined ? [] : ['--history', history]))
    if (create === true) args.push('--create')
    const child = spawn(process.execPath, [main, ...args], { cwd: root, stdio: ['ignore', 'pipe', 'pipe'] })
    this.#child = child
    running.add(child)
    child.stdout.on('data', (data: Buffer) => {
      this.#stdout += data.toString()
    })
    child.stderr.on('data', (data: Buffer) => {
      this.#stderr += data.toString()
    })
    this.#closed = new Promise(resolve => {
      child.once('error', error => {
        this.#stderr += error.message
      })
      child.once('close', code => {
        running.delete(child)
        this.#code = code ?? -1
        resolve(this.#code)
      })
    })
  }

  /** Resolves when users have completed some steps. */
  async underWay(): Promise<void> {
    await until('the load has started', () => this.#code !== undefined || this.steps() > 0)
    if (this.#code !== undefined) throw new Error(`load ended too early: ${this.#said()}`)
  }

  /** The completed steps, up to the last full second. */
  steps(): number {
    return [...this.#stderr.matchAll(/^ *\d+ s +(\d+) /gm)].reduce((sum, [, done]) => sum + Number(done), 0)
  }

  /**
   * Lets users do a little more, ends the load, and returns the number of completed steps. Throws if the load failed,
   * found a violation, or recorded a history that cannot be explained.
   */
  async end(more = 50): Promise<number> {
    const before = this.steps()
    await until('the load goes on', () => this.#code !== undefined || this.steps() >= before + more)
    this.#child.kill('SIGINT')
    const code = await this.#closed
    assert.equal(code, 0, `load ended with ${code}: ${this.#said()}`)
    if (this.#options.history !== undefined) await checkHistory(this.#options.history)
    const done = Number(/^outcomes\s+(\d+) ok/m.exec(this.#stdout)?.[1])
    assert.ok(done > 0, `the load has done nothing: ${this.#said()}`)
    return done
  }

  /** Of all steps that were not done, once it has ended: `503`, `connection lost`. */
  reasons(): readonly string[] {
    const told = /^reasons +(.*)$/m.exec(this.#stdout)?.[1] ?? ''
    return told.split(', ').map(reason => reason.replace(/^\d+ /, ''))
  }

  #said(): string {
    return `${this.#stderr}${this.#stdout}`
  }
}

/** Checks that some order of the operations explains the results of all users. */
async function checkHistory(file: string): Promise<void> {
  const { code, stdout, stderr } = await cli('verify', '--history', file)
  if (code === 0) return
  const kept = join(tmpdir(), `synod-unsound-${Date.now()}.jsonl`)
  copyFileSync(file, kept)
  throw new Error(`${stdout}${stderr}the history is kept as ${kept}`)
}

/** Waits until the load has reached the group, as seen by a node. */
export async function reached(cluster: Reachable, group: string, node: number): Promise<void> {
  const applied = async () => (await cluster.groups(node)).find(one => one.group === group)?.applied ?? 0
  const before = await applied()
  await until('the load has reached the group', async () => (await applied()) > before + 20)
}

/** A key that lies in this group. */
export async function keyOf(cluster: Reachable, group: string): Promise<string> {
  const map = (await (await asOwner(`${cluster.url(0)}/admin/map`)).json()) as ShardMap
  for (let number = 0; ; number++) {
    if (locate(map, 'kv', `key${number}`)?.group === group) return `key${number}`
  }
}

export async function put(url: string, key: string, value: unknown): Promise<void> {
  const headers = { 'Content-Type': 'application/json' }
  const response = await asOwner(`${url}/kv/kv/${key}`, {
    method: 'PUT',
    headers,
    body: JSON.stringify(value),
  })
  assert.equal(response.status, 200, `PUT ${key}: ${await response.text()}`)
}

/** Puts so many rows into kv, each with this value. */
export async function fill(
  url: string,
  rows: number,
  keyOf: (row: number) => string,
  value: string,
): Promise<void> {
  const headers = { 'Content-Type': 'application/json' }
  const atOnce = Math.min(1_000, Math.floor(500_000 / value.length))
  for (let from = 0; from < rows; from += atOnce) {
    const keys = Array.from({ length: Math.min(atOnce, rows - from) }, (_, at) => keyOf(from + at))
    const body = JSON.stringify({ operations: keys.map(key => ({ op: 'put', keyspace: 'kv', key, value })) })
    // A busy machine may keep a group without a leader for a while.
    await until(`rows from ${from} are put`, async () => {
      const response = await asOwner(`${url}/tx`, { method: 'POST', headers, body })
      assert.equal(response.status, 200, await response.text())
      return true
    })
  }
}

/** Starts a load. Resolves when its users have completed some steps; rejects if it ended before that. */
export async function startLoad(workload: WorkloadName, url: string, options: LoadOptions): Promise<Load> {
  const load = new Load(workload, url, options)
  await load.underWay()
  return load
}
