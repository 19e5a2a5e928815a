/** RivetKit's engine on loopback, without telemetry, and one web process that runs the actors. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { stopChild } from '../harness/children.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import { freePorts } from '../harness/ports.ts'
import { loadPackage, packageVersion } from '../peers/packages.ts'
import { startServer, waitForOk } from '../peers/server-process.ts'
import { type Setup, type System, startWeb } from '../service/systems.ts'
import type { RivetSettings } from './servers/rivet.ts'

const host = '127.0.0.1'
const token = 'default'

/** RivetKit can start the engine itself, but that engine outlives its parent. */
export async function rivetSystem(setup: Setup): Promise<System> {
  const folder = scratchFolder('rivet')
  const port = await freePorts(3)
  const endpoint = `http://${host}:${port}`
  const configFile = join(folder, 'config.json')
  mkdirSync(join(folder, 'log'))
  writeFileSync(configFile, JSON.stringify(configOf(folder, port)))
  const program = loadPackage<{ getEnginePath(): string }>('@rivetkit/engine-cli').getEnginePath()
  const engine = startServer(program, ['--config', configFile], join(folder, 'engine.log'), {
    RUST_LOG: 'warn',
  })
  await waitForOk('RivetKit', [engine], `${endpoint}/health`)
  const servers = {
    name: `RivetKit ${packageVersion('rivetkit')}`,
    pids: [engine.child.pid as number],
    stop: () => stopChild(engine.child).then(() => removeFolder(folder)),
  }
  return startWeb<RivetSettings>(setup, 'rivet', servers, () => ({ endpoint, token, folder }))
}

/** The settings with which RivetKit starts a local engine. */
function configOf(folder: string, port: number): object {
  const datacenter = {
    datacenter_label: 1,
    is_leader: true,
    public_url: `http://${host}:${port}`,
    peer_url: `http://${host}:${port + 1}`,
  }
  return {
    topology: { datacenter_label: 1, datacenters: { default: datacenter } },
    telemetry: { enabled: false },
    auth: { admin_token: token },
    guard: { host, port },
    api_peer: { host, port: port + 1 },
    metrics: { host, port: port + 2 },
    object_storage: { primary: { file_system: { path: join(folder, 'objects') } } },
    storage: {
      log_directory: join(folder, 'log'),
      balancing: { enabled: false },
      auto_provision_partitions: 1,
      log_shard: { max_disk_bytes: 4 * 2 ** 30 },
      cold_store: { disk_cache_bytes: 0 },
    },
  }
}
