/** A real Prometheus on the shipped configuration, with other ports and shorter intervals. */
import { type ChildProcess, spawn, spawnSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ensureServer, type ServerProgram } from '../server-package.ts'
import { type RealCluster, root } from './cluster.fixture.ts'

export async function promtool(
  args: readonly string[],
  input = '',
): Promise<{ status: number | null; output: string }> {
  const { path, env } = await ensureServer('promtool', 'prometheus')
  const options = { input, encoding: 'utf8', env: { ...process.env, ...env } } as const
  const { status, stdout, stderr } = spawnSync(path, args, options)
  return { status, output: stdout + stderr }
}

export class Prometheus {
  readonly url: string
  readonly #folder = mkdtempSync(join(tmpdir(), 'synod-prometheus-'))
  readonly #child: ChildProcess
  readonly #ended: Promise<unknown>

  /** Scrapes a local cluster. */
  constructor({ path, env }: ServerProgram, { data, port: basePort }: RealCluster, port: number) {
    const shipped = join(root, 'deploy', 'prometheus')
    cpSync(join(shipped, 'alerts.yml'), join(this.#folder, 'alerts.yml'))
    const config = readFileSync(join(shipped, 'local.yml'), 'utf8')
      .replaceAll(/127\.0\.0\.1:800(\d)/g, (_, node) => `127.0.0.1:${basePort + Number(node)}`)
      .replaceAll('../../.synod', data)
      .replaceAll('interval: 5s', 'interval: 500ms')
    const file = join(this.#folder, 'prometheus.yml')
    writeFileSync(file, config)
    this.url = `http://127.0.0.1:${port}`
    const args = [
      `--config.file=${file}`,
      `--storage.tsdb.path=${this.#folder}`,
      `--web.listen-address=127.0.0.1:${port}`,
    ]
    this.#child = spawn(path, args, { stdio: 'ignore', env: { ...process.env, ...env } })
    this.#ended = new Promise(resolve => this.#child.once('close', resolve))
  }

  /** The `data` of an answer of its API, or undefined while it starts. */
  async get(path: string, query: Readonly<Record<string, string>> = {}): Promise<unknown> {
    const response = await fetch(`${this.url}/api/v1/${path}?${new URLSearchParams(query)}`).catch(
      () => undefined,
    )
    if (response === undefined || response.status === 503) return undefined
    const answer = (await response.json()) as { readonly data?: unknown; readonly error?: string }
    if (answer.error !== undefined) throw new Error(`${answer.error}: ${JSON.stringify(query)}`)
    return answer.data
  }

  /** The number of series that a query finds. */
  async series(query: string): Promise<number> {
    const found = (await this.get('query', { query })) as { readonly result: readonly unknown[] } | undefined
    return found?.result.length ?? 0
  }

  async stop(): Promise<void> {
    this.#child.kill()
    await this.#ended
    rmSync(this.#folder, { recursive: true })
  }
}
