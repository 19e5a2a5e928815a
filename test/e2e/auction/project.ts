/** A copy of the auction template, with the workspace's packages. `processes/packages.test.ts` installs it with npm. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { applicationFlags } from '../../build/programs.ts'
import { root } from '../../processes/cluster.fixture.ts'

export class Project {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'synod-auction-'))
  readonly #children: ChildProcess[] = []

  constructor() {
    cpSync(join(root, 'library/examples/auction'), this.folder, { recursive: true })
    writeFileSync(join(this.folder, 'package.json'), '{ "type": "module" }')
    const modules = join(this.folder, 'node_modules')
    mkdirSync(modules)
    for (const name of [
      '@hono',
      '@vitejs',
      'better-auth',
      'hono',
      'react',
      'react-dom',
      'synod',
      'vite',
      'zod',
    ])
      symlinkSync(join(root, 'library/node_modules', name), join(modules, name))
    symlinkSync(join(root, 'node_modules/vitest'), join(modules, 'vitest'))
  }

  async build(): Promise<void> {
    await promisify(execFile)(process.execPath, ['node_modules/vite/bin/vite.js', 'build'], {
      cwd: this.folder,
    })
  }

  /** Resolves when the server listens. */
  start(port: number, env: NodeJS.ProcessEnv = {}): Promise<ChildProcess> {
    const child = spawn(process.execPath, [...applicationFlags, 'server.ts'], {
      cwd: this.folder,
      env: { ...process.env, HOST: '127.0.0.1', PORT: String(port), ...env },
      stdio: ['ignore', 'pipe', 'inherit'],
    })
    this.#children.push(child)
    return new Promise((resolve, reject) => {
      createInterface(child.stdout).on('line', line => line.startsWith('http:') && resolve(child))
      child.on('exit', code => reject(new Error(`the server exited with code ${code}`)))
    })
  }

  async remove(): Promise<void> {
    await Promise.all(this.#children.map(child => stop(child, 'SIGKILL')))
    rmSync(this.folder, { recursive: true })
  }
}

export async function stop(child: ChildProcess | undefined, signal: NodeJS.Signals): Promise<void> {
  if (child?.kill(signal)) await once(child, 'exit')
}
