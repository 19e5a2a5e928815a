/** A project with a small application, which `start --app` runs from the project's folder. */
import { execFile } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { onTestFinished } from 'vitest'
import type { NodeStatus } from '../../cluster/src/launcher/node-process.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { type CliResult, main, root } from './cluster.fixture.ts'

const library = pathToFileURL(join(root, 'library/src/index.ts'))

/** The parts of the program that a test can replace. */
export interface Source {
  readonly version?: string
  readonly first?: string
  readonly options?: string
  readonly listen?: string
  readonly last?: string
}

export interface Reply {
  readonly count: number
  readonly version: string
  readonly port: number
  readonly service: string
}

function programOf({
  version = 'v1',
  first = '',
  options = 'server, ...optionsFromEnvironment()',
  listen = 'server.listen(Number(process.env.PORT), process.env.HOST)',
  last = '',
}: Source): string {
  return `import { createServer } from 'node:http'
import { actor, join, optionsFromEnvironment } from '${library}'
${first}
const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })
const server = createServer((request, response) => {
  if (request.url === '/crash') throw new Error('asked to crash')
  if (request.url === '/loop') response.end('', () => { console.log('looping'); for (;;); })
  else app.get(Counter, 'visits').add().then(
    count => response.end(JSON.stringify({ count, version: '${version}', port: Number(process.env.PORT), service: process.env.SYNOD_SERVICE_URL })),
    error => response.writeHead(503).end(error.message))
})
const app = await join({ actors: [Counter], data: 'data', ${options} })
process.on('SIGTERM', () => { server.close(); app.leave().then(() => process.exit()) })
${listen}
console.log('started ${version}')
${last}
`
}

export class Project {
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), 'synod-project-')))
  readonly data = join(this.folder, '.synod')
  readonly file = join(this.folder, 'server.mjs')
  port = 0

  static async create(source: Source = {}): Promise<Project> {
    const project = new Project()
    project.port = await freeBasePort()
    // Otherwise the commands of a clone use the folder of the repository.
    mkdirSync(project.data)
    project.write(source)
    onTestFinished(async () => {
      await project.cli('stop')
      rmSync(project.folder, { recursive: true })
    })
    return project
  }

  write(source: Source): void {
    writeFileSync(this.file, programOf(source))
  }

  cli(...args: readonly string[]): Promise<CliResult> {
    return new Promise(resolve => {
      execFile(process.execPath, [main, ...args], { cwd: this.folder }, (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), stdout, stderr }),
      )
    })
  }

  start(...flags: readonly string[]): Promise<CliResult> {
    return this.cli('start', '--detach', '--json', '--no-dashboard', '--port', String(this.port), ...flags)
  }

  /** Starts the application, and throws if that fails. */
  async run(...flags: readonly string[]): Promise<void> {
    const { code, stderr } = await this.start('--app', 'server.mjs', ...flags)
    if (code !== 0) throw new Error(`start ended with ${code}: ${stderr}`)
  }

  /** Rejects unless the call succeeds. `port`: that of a member, instead of the service. */
  async visit(port?: number): Promise<Reply> {
    const response = await fetch(port ? `http://127.0.0.1:${port}` : `${readRunning(this.data)?.service}`)
    if (!response.ok) throw new Error(await response.text())
    return (await response.json()) as Reply
  }

  async members(): Promise<readonly NodeStatus[]> {
    const { launcherUrl, adminToken } = readRunning(this.data) ?? {}
    const response = await fetch(`${launcherUrl}/api/cluster`, {
      headers: { authorization: `Bearer ${adminToken}` },
    })
    return ((await response.json()) as { nodes: NodeStatus[] }).nodes
  }

  async states(): Promise<string[]> {
    return (await this.members()).map(({ state }) => state)
  }

  output(member: string): string {
    return readFileSync(join(this.data, member, 'output.log'), 'utf8')
  }
}
