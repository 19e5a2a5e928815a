/** The programs of this test: each writes to a log file, and ends with the test. */
import { type ChildProcess, spawn } from 'node:child_process'
import { appendFileSync, closeSync, openSync } from 'node:fs'
import { ensureCondaServer, ensureServer } from '../server-package.ts'

const packages = {
  helm: ['kubernetes-helm', '4.2.0'],
  kubectl: ['kubernetes-client', '1.34.3'],
  'kube-apiserver': ['kubernetes-server', '1.34.3'],
  'kube-controller-manager': ['kubernetes-server', '1.34.3'],
} as const

export type Tool = keyof typeof packages | 'etcd'
export const tools = ['etcd', ...Object.keys(packages)] as readonly Tool[]

/** Returns the path of a tool, which is downloaded if necessary. */
export async function ensureTool(name: Tool): Promise<string> {
  if (name === 'etcd') return (await ensureServer(name, 'etcd-server')).path
  const [from, version] = packages[name]
  return (await ensureCondaServer(name, version, name.toUpperCase().replaceAll('-', '_'), from)).path
}

const running = new Set<ChildProcess>()
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})

export class Program {
  readonly #child: ChildProcess
  readonly #closed: Promise<void>

  constructor(
    [program = '', ...args]: readonly string[],
    log: string,
    env: NodeJS.ProcessEnv = process.env,
    cwd?: string,
  ) {
    const file = openSync(log, 'a')
    const child = spawn(program, args, { stdio: ['ignore', file, file], env, cwd })
    closeSync(file)
    running.add(child)
    child.once('error', error => appendFileSync(log, `${error.message}\n`))
    this.#child = child
    this.#closed = new Promise(resolve =>
      child.once('close', () => {
        running.delete(child)
        resolve()
      }),
    )
  }

  get hasEnded(): boolean {
    return !running.has(this.#child)
  }

  /** Sends SIGTERM, and SIGKILL after the grace period. Without one, it kills the process at once. */
  async stop(graceMs = 0): Promise<void> {
    this.#child.kill(graceMs > 0 ? 'SIGTERM' : 'SIGKILL')
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), graceMs)
    await this.#closed
    clearTimeout(timer)
  }
}
