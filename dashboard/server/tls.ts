/** TLS for the dashboard's ports and for its connections to the nodes. Changed files are reloaded. */
import { watchFile } from 'node:fs'
import type { Server } from 'node:http'
import {
  type DashboardSettings,
  loadTls,
  type Metric,
  serveTls,
  TlsCredentials,
  tlsMetrics,
  trustCaFile,
} from '@synod/cli/edge'

interface DashboardTls {
  /** Adds TLS to the server, if it is configured. */
  secure(server: Server): Server
  metrics(): readonly Metric[]
}

/** Rejects with `ConfigError`. */
export async function setUpTls({ tls, caFile }: DashboardSettings): Promise<DashboardTls> {
  trustCaFile(caFile)
  if (caFile !== undefined) {
    watchFile(caFile, { interval: 1_000, persistent: false }, () => reloadCa(caFile))
  }
  const credentials =
    tls && new TlsCredentials(await loadTls(tls), (_level, message, fields) => log(message, fields)).watch()
  return {
    secure(server) {
      if (credentials !== undefined) serveTls(server, credentials)
      return server
    },
    metrics: () => (credentials === undefined ? [] : tlsMetrics(credentials.status())),
  }
}

function reloadCa(caFile: string): void {
  try {
    trustCaFile(caFile)
  } catch (error) {
    log('CA reload failed; the previous CAs remain in use', { problem: (error as Error).message })
  }
}

function log(message: string, fields: unknown): void {
  process.stderr.write(`${message} ${JSON.stringify(fields)}\n`)
}
