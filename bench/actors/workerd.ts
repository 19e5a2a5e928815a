/** The counters as Durable Objects with SQLite storage. workerd is its own HTTP server, and may open no connections. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { treeCpuSeconds } from '../figures/cpu.ts'
import { stopChild } from '../harness/children.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { loadPackage, packageVersion } from '../peers/packages.ts'
import { startServer, waitForOk } from '../peers/server-process.ts'
import type { System } from '../service/systems.ts'

/**
 * Has the routes of `service/routes.ts`. The output gate holds each response until its write is synced. There is no
 * outbox, so the sender of a message awaits a call.
 */
const worker = `import { DurableObject } from 'cloudflare:workers'

let received = 0
const counter = (env, key) => env.counters.get(env.counters.idFromName(key))

export class Counter extends DurableObject {
  read() {
    return (this.count ??= this.ctx.storage.kv.get('count') ?? 0)
  }
  add(amount) {
    this.count = this.read() + Number(amount)
    this.ctx.storage.kv.put('count', this.count)
    return this.count
  }
  async send(to) {
    this.add(1)
    await counter(this.env, to).add(1)
    return ++received
  }
}

export default {
  async fetch({ url }, env) {
    const [, , , route, key, argument] = url.split('/')
    return new Response(String(route === 'received' ? received : await counter(env, key)[route](argument)))
  },
}
`

function configOf(address: string, objectsFolder: string): string {
  return `using Workerd = import "/workerd/workerd.capnp";
const config :Workerd.Config = (
  sockets = [(name = "http", address = "${address}", http = (), service = "main")],
  services = [
    (name = "internet", network = (allow = [])),
    (name = "disk", disk = (path = "${objectsFolder}", writable = true)),
    (name = "main", worker = (
      modules = [(name = "worker.js", esModule = embed "worker.js")],
      compatibilityDate = "2026-01-01",
      durableObjectNamespaces = [(className = "Counter", uniqueKey = "counters", enableSql = true)],
      durableObjectStorage = (localDisk = "disk"),
      bindings = [(name = "counters", durableObjectNamespace = "Counter")],
    )),
  ],
);
`
}

export async function workerdSystem(): Promise<System> {
  const folder = scratchFolder('workerd')
  const address = `127.0.0.1:${await freePorts(1)}`
  const [configFile, objectsFolder] = [join(folder, 'config.capnp'), join(folder, 'objects')]
  mkdirSync(objectsFolder)
  writeFileSync(join(folder, 'worker.js'), worker)
  writeFileSync(configFile, configOf(address, objectsFolder))
  const program = loadPackage<{ readonly default: string }>('workerd').default
  const server = startServer(program, ['serve', configFile], join(folder, 'workerd.log'))
  await waitForOk('workerd', [server], `http://${address}/received`)
  const pids = [server.child.pid as number]
  return {
    name: `workerd ${packageVersion('workerd')}`,
    urls: [`http://${address}`],
    pids,
    cpuSeconds: () => treeCpuSeconds(pids),
    profile: () => Promise.reject(new Error('workerd cannot be profiled')),
    stop: () => stopChild(server.child).then(() => removeFolder(folder)),
  }
}
