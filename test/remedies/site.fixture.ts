/** A working directory with a copy of an application's data, and what an operator can do there. */
import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdtempSync, readFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { resolve } from 'node:path'
import { promisify } from 'node:util'
import { join } from '@synod/library'
import { openSqlite, type SqliteStorage } from '@synod/runtime/host'
import { expect } from 'vitest'
import { type App, missingIds, options, withApp } from '../../library/src/hosts/join/salvage.fixture.ts'
import { main } from '../processes/cluster.fixture.ts'

export const memberNames = ['n1', 'n2', 'n3'] as const

export class Site {
  /** Its name needs quoting in a shell. */
  readonly folder: string
  readonly template: string
  readonly port: number
  /** Of the single process, or of the first member. */
  readonly data: string
  readonly store: string
  readonly #running: (() => Promise<void>)[] = []

  constructor(template: string, port: number, isMember: boolean) {
    this.template = template
    this.port = port
    this.folder = mkdtempSync(`${template}/Ann's site `)
    for (const name of ['own.synod', ...(isMember ? memberNames : ['data'])]) {
      if (existsSync(`${template}/${name}`))
        cpSync(`${template}/${name}`, this.path(name), { recursive: true })
    }
    this.data = this.path(isMember ? 'n1' : 'data')
    this.store = `${this.data}/node.db`
  }

  path(name: string): string {
    return resolve(this.folder, name)
  }

  /** Returns the output. Rejects with it if the command fails. */
  async shell(command: string): Promise<string> {
    const env = { ...process.env, NODE: process.execPath, MAIN: main }
    const script = `synod() { "$NODE" "$MAIN" "$@"; }; ${command}`
    return (await promisify(execFile)('sh', ['-c', script], { cwd: this.folder, env })).stdout
  }

  /** Starts the single process, and checks that it has all documents. */
  async start(settings: { data?: string; restore?: string } = {}): Promise<void> {
    expect(await withApp({ data: this.data, ...settings }, missingIds)).toEqual([])
  }

  /** Does not wait until the node is ready. */
  async launch(name = 'data', restore?: string): Promise<App> {
    const members = Object.fromEntries(memberNames.map((id, at) => [id, `127.0.0.1:${this.port + at}`]))
    const server = createServer()
    await once(server.listen(Number(members[name]?.split(':')[1] ?? this.port), '127.0.0.1'), 'listening')
    const close = (): void => server.close().closeAllConnections()
    const settings = { data: this.path(name), server, restore, secret: 'a secret of the test' }
    const app = await join({ ...options, ...settings, ...(name in members && { name, members }) }).catch(
      error => {
        close()
        throw error
      },
    )
    this.#running.push(() => app.leave().finally(close))
    return app
  }

  /** Restarts all members, and checks that the first one has all documents. */
  async startMembers(restore?: string): Promise<void> {
    await this.stop()
    const apps = await Promise.all(memberNames.map(name => this.launch(name, restore)))
    await Promise.all(apps.map(app => app.ready))
    expect(await missingIds(apps[0] as App)).toEqual([])
  }

  async stop(): Promise<void> {
    await Promise.all(this.#running.splice(0).map(stop => stop()))
  }

  /** Waits for a log entry with this text. */
  async logged(text: string): Promise<string> {
    const find = (): string | undefined =>
      readFileSync(`${this.data}/node.log`, 'utf8')
        .split('\n')
        .find(line => line.includes(text))
    await expect.poll(find).toBeDefined()
    return Object.values(JSON.parse(find() as string)).join('\n')
  }

  /** For errors that would end the process of a running node. */
  async withStore(use: (storage: SqliteStorage) => unknown): Promise<void> {
    const storage = openSqlite(this.data)
    try {
      await use(storage)
    } finally {
      storage.close()
    }
  }

  /** Runs a `synod start` command, and verifies the cluster. */
  async startCluster(command: string): Promise<void> {
    const [data] = /--data \S+/.exec(command) ?? []
    const stop = async (): Promise<void> => void (await this.shell(`synod stop ${data}`))
    await this.shell(`${command} --detach --nodes 1 --port ${this.port}`)
    await this.shell(`synod verify --wait 60 ${data}`).finally(stop)
  }
}
