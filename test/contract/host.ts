/** A process of a deployment: it hosts members and clients, and runs the cases. It is also the entry of the bundle. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { flushCompileCache } from 'node:module'
import { type Client, connect as connectStore } from '@synod/cluster/client'
import {
  type Application,
  type Connected,
  type ConnectionOptions,
  connect,
  type JoinOptions,
  join,
} from '@synod/library'
import { type Case, handlers, request, type TaskContext, until, type Warning } from './case.ts'
import { Account } from './cases/calls.ts'
import { features } from './cases/index.ts'
import type { Variant } from './matrix.ts'
import { deadlineMs, startedFlag } from './timeouts.ts'

/** `storage`: it has no definitions. `caller`: it has them, but runs no saga steps. */
export type Role = 'storage' | 'caller' | 'worker'

// The process will be killed, and Node.js would save its compile cache only at a normal exit.
flushCompileCache()

const definitions = {
  actors: Object.values(features).flatMap(({ actors }) => actors),
  runs: Object.values(features).flatMap(({ runs = [] }) => runs),
}
/** Those that have the definitions. */
const apps: Application[] = []
const ready: Promise<void>[] = []
const warnings: Warning[] = []
const links = new Set<string>()
let db: Client | undefined

function casesByTitle(withSlowCases: boolean): ReadonlyMap<string, Case> {
  return new Map(
    Object.entries(features).flatMap(([feature, { cases, slowCases }]) =>
      Object.entries({ ...cases, ...(withSlowCases && slowCases) }).map(([title, run]) => [
        `${feature}: ${title}`,
        run,
      ]),
    ),
  )
}

async function connectReader(): Promise<Connected> {
  const access = await request<Pick<ConnectionOptions, 'urls' | 'token'>>('readAccess')
  return connect({ ...access, ...optionsFor('caller'), shared: false })
}

function info(message: string, { node, peer }: Record<string, unknown>): void {
  if (message === 'peer reachable') links.add(`${node} ${peer}`)
  if (message === 'peer unreachable') links.delete(`${node} ${peer}`)
}

function warn(message: string, { code }: Record<string, unknown>): void {
  warnings.push({ message, code })
  console.error(message)
}

function optionsFor(role: Role): Pick<JoinOptions, 'actors' | 'runs' | 'worker' | 'deadlineMs' | 'logger'> {
  const common = { deadlineMs, logger: { info, warn, error: warn } }
  return role === 'storage'
    ? { ...common, actors: [] }
    : { ...common, ...definitions, worker: role === 'worker' }
}

function taskContext(): TaskContext {
  const [app] = apps
  assert(app && db)
  return { app, db }
}

Object.assign(handlers, {
  titles: (withSlowCases: boolean): string[] => [...casesByTitle(withSlowCases).keys()],
  async join(role: Role, port: number, options: Omit<JoinOptions, 'actors'>): Promise<void> {
    const server = createServer((_, response) => response.writeHead(404).end())
    const app = await join({ ...options, ...optionsFor(role), server })
    await once(server.listen(port, '127.0.0.1'), 'listening')
    ready.push(app.ready)
    if (role !== 'storage') apps.push(app)
  },
  ready: (): Promise<unknown> => Promise.all(ready),
  linked: (peers: number): Promise<void> => until(() => links.size === ready.length * peers),
  async connect(roles: readonly Role[], urls: readonly string[], token: string): Promise<void> {
    for (const role of roles) apps.push(await connect({ urls, token, ...optionsFor(role), shared: false }))
    db = connectStore(urls, { token, deadlineMs })
  },
  async endStartup(): Promise<void> {
    // This needs a leader in each group.
    await taskContext().app.list(Account, '')
    Reflect.set(globalThis, startedFlag, true)
  },
  run(title: string, variant: Variant): Promise<void> {
    const [run, other] = [casesByTitle(true).get(title), apps[1]]
    assert(run && other, `cannot run the case "${title}"`)
    return run({ ...taskContext(), other, variant, warnings, connectReader })
  },
})

for (const [name, task] of Object.values(features).flatMap(({ tasks = {} }) => Object.entries(tasks))) {
  assert(!(`task ${name}` in handlers), `two tasks are named ${name}`)
  handlers[`task ${name}`] = (...args) => task(taskContext(), ...args)
}

process.on('disconnect', () => process.exit())
