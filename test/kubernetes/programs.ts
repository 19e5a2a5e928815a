/** The programs of this test: each writes to a log file, and ends with the test. */
import { type ChildProcess, spawn } from 'node:child_process'
import { appendFileSync, closeSync, existsSync, openSync } from 'node:fs'
import { delimiter, join } from 'node:path'

const needed = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kubectl', 'openssl']

/** What to install, or undefined if everything is there. */
export function missing(): string | undefined {
  const folders = (process.env.PATH ?? '').split(delimiter)
  const absent = needed.filter(name => !folders.some(folder => existsSync(join(folder, name))))
  if (absent.length === 0) return undefined
  return [
    `PATH has no ${absent.join(', ')}. For example, from conda-forge:`,
    '  micromamba create -y -p ~/kube -c conda-forge kubernetes-server kubernetes-client etcd openssl',
    '  export PATH=~/kube/bin:$PATH',
  ].join('\n')
}

const running = new Set<ChildProcess>()
process.once('exit', () => {
  for (const child of running) child.kill('SIGKILL')
})

export class Program {
  readonly #child: ChildProcess
  readonly #closed: Promise<void>

  constructor([program = '', ...args]: readonly string[], log: string, env: NodeJS.ProcessEnv = process.env) {
    const file = openSync(log, 'a')
    const child = spawn(program, args, { stdio: ['ignore', file, file], env })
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

  /** SIGTERM, and SIGKILL after the time of grace. */
  async stop(graceMs = 0): Promise<void> {
    this.#child.kill('SIGTERM')
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), graceMs)
    await this.#closed
    clearTimeout(timer)
  }
}
