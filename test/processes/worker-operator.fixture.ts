/** What an operator sees of the workers of a `HostCluster`. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { cluster as cli } from '../../cli/src/program/program.fixture.ts'
import type { WorkerStatus } from '../../cluster/src/node/admin/worker-messages.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { pollTimeoutMs } from '../timeouts.ts'
import { secret } from './hosts.fixture.ts'

/** A warning needs 40 seconds after the death of a worker. */
export const patiently = { timeout: 3 * pollTimeoutMs, interval: 1_000 }

export function operatorOf(hosts: { readonly folder: string; readonly urls: readonly string[] }) {
  const secretFile = join(hosts.folder, 'secret')
  writeFileSync(secretFile, secret, { mode: 0o600 })
  const run = (...argv: string[]) =>
    cli(...argv, '--url', hosts.urls[0] as string, '--secret-file', secretFile)
  const workers = async (): Promise<WorkerStatus[]> =>
    JSON.parse((await run('queue', 'workers', '--json')).out).workers
  const warning = async (): Promise<string> => {
    const { verdict } = JSON.parse((await run('status', '--json')).out)
    return verdict.headline === 'Due work has no worker.' ? verdict.reason : ''
  }
  /** By type, the sum over all members. */
  const unserved = async (): Promise<Record<string, number>> => {
    const headers = { authorization: `Bearer ${adminToken(secret)}` }
    const texts = await Promise.all(
      hosts.urls.map(async url => (await fetch(`${url}/metrics`, { headers })).text()),
    )
    const counts: Record<string, number> = {}
    for (const [, type = '', count] of texts
      .join('')
      .matchAll(/^synod_app_unserved_work.*type="(\w+)".* (\d+)$/gm))
      counts[type] = (counts[type] ?? 0) + Number(count)
    return counts
  }
  return { run, workers, warning, unserved }
}
