/** A real nginx with the shipped configuration, in front of servers of the test. */
import { spawn } from 'node:child_process'
import { chmodSync, cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { ServerProgram } from '../server-package.ts'
import { until } from './cluster.fixture.ts'

const root = join(import.meta.dirname, '..', '..')

export class LoadBalancer {
  readonly url: string
  readonly #folder: string
  readonly #child: ReturnType<typeof spawn>
  #said = ''

  /** Listens on `base`, in front of the servers on the next three ports. */
  constructor(nginx: ServerProgram, base: number, config = 'deploy/nginx.local.conf') {
    this.url = `http://127.0.0.1:${base}`
    this.#folder = mkdtempSync(join(tmpdir(), 'synod-nginx-'))
    // When root starts nginx, its workers run as another user.
    chmodSync(this.#folder, 0o755)
    cpSync(join(root, dirname(config)), join(this.#folder, dirname(config)), { recursive: true })
    for (const data of ['.synod', 'data']) mkdirSync(join(this.#folder, data))
    const file = join(this.#folder, config)
    const shipped = readFileSync(file, 'utf8')
    const moved = shipped.replace(/127\.0\.0\.1:(?:8080|[38]00([0-3]))/g, (_, at = 0) => {
      return `127.0.0.1:${base + Number(at)}`
    })
    writeFileSync(file, moved)
    const args = ['-p', this.#folder, '-c', config, '-e', 'stderr', '-g', 'daemon off;']
    this.#child = spawn(nginx.path, args, {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: { ...process.env, ...nginx.env },
    })
    this.#child.stderr?.on('data', (data: Buffer) => {
      this.#said += data.toString()
    })
  }

  /** If nginx does not start, throws its output. */
  async ready(): Promise<void> {
    let code: unknown
    this.#child.once('close', (ended: unknown) => {
      code = ended
    })
    await until('nginx listens', async () => code !== undefined || (await fetch(this.url)).status > 0)
    if (code !== undefined) throw new Error(`nginx ended with ${String(code)}: ${this.#said}`)
  }

  async stop(): Promise<void> {
    const ended = new Promise(resolve => this.#child.once('close', resolve))
    if (this.#child.exitCode === null && this.#child.kill('SIGTERM')) await ended
    rmSync(this.#folder, { recursive: true })
  }
}
