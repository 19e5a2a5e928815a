/** A snapshot of the process-wide state that a library could change. */
import crypto from 'node:crypto'
import dns from 'node:dns'
import events from 'node:events'
import fs from 'node:fs'
import http from 'node:http'
import net from 'node:net'
import { getPriority } from 'node:os'
import timers from 'node:timers/promises'
import { inspect } from 'node:util'
import { cachedDataVersionTag } from 'node:v8'
import { runInNewContext } from 'node:vm'

export type Snapshot = Map<string, unknown>

/** `shared`: modules that both the application and Synod use. */
export function snapshot(shared: Readonly<Record<string, object>>): Snapshot {
  const state: Snapshot = new Map(
    Object.entries({
      v8Flags: cachedDataVersionTag(),
      gc: runInNewContext('typeof gc'),
      env: JSON.stringify(process.env),
      report: JSON.stringify(process.report),
      inspect: JSON.stringify(inspect.defaultOptions),
      umask: process.umask(),
      priority: getPriority(),
      cwd: process.cwd(),
      title: process.title,
      exitCode: process.exitCode,
      dnsOrder: dns.getDefaultResultOrder(),
      maxListeners: events.defaultMaxListeners,
    }),
  )
  const modules = { globalThis, performance, crypto, fs, http, net, events, timers, ...shared }
  for (const [name, value] of Object.entries(modules)) addProperties(state, name, value, 3)
  for (const [name, emitter] of Object.entries({ process, stdout: process.stdout, stderr: process.stderr }))
    addListeners(state, name, emitter)
  return state
}

export function serverSnapshot(server: http.Server): Snapshot {
  const state: Snapshot = new Map()
  for (const [key, value] of Object.entries(server))
    if (!key.startsWith('_')) state.set(`server.${key}`, value)
  addListeners(state, 'server', server)
  return state
}

/** The files in the folder that this process has open. */
export function openFiles(folder: string): string[] {
  const stats = fs.readdirSync('/dev/fd').map(fd => fs.statSync(`/dev/fd/${fd}`, { throwIfNoEntry: false }))
  const inodes = new Set(stats.filter(stat => stat?.isFile()).map(stat => stat?.ino))
  return fs.readdirSync(folder).filter(name => inodes.has(fs.statSync(`${folder}/${name}`).ino))
}

export function differences(before: Snapshot, after: Snapshot): string[] {
  const names = [...new Set([...before.keys(), ...after.keys()])]
  const changed = names.filter(name => !Object.is(before.get(name), after.get(name)))
  return changed.filter(name => !changed.some(parent => name.startsWith(`${parent}.`))).sort()
}

function addProperties(state: Snapshot, path: string, owner: object, depth: number): void {
  for (const key of Reflect.ownKeys(owner)) {
    // The connection pool of `fetch` changes with each request.
    if (key === 'global' || key === 'globalThis' || String(key).includes('undici')) continue
    const { value, get } = Object.getOwnPropertyDescriptor(owner, key) ?? {}
    // Node defines many globals and exports lazily.
    const current = depth === 3 ? Reflect.get(owner, key) : (get ?? value)
    const name = `${path}.${String(key)}`
    state.set(name, current)
    if (depth > 1 && Object(current) === current && current !== process)
      addProperties(state, name, current, depth - 1)
  }
}

function addListeners(state: Snapshot, name: string, emitter: NodeJS.EventEmitter): void {
  state.set(`${name} maxListeners`, emitter.getMaxListeners())
  for (const event of emitter.eventNames())
    state.set(`${name} on ${String(event)}`, emitter.listenerCount(event))
}
