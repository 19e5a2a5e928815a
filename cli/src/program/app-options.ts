/** Decides from the flags of `start`, and from its data folder, which application it runs. */
import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import type { AppSettings, ClusterConfig } from '@synod/cluster/config/config.ts'
import { lastApp } from '@synod/cluster/launcher/data/data-folder.ts'
import { usageError } from './command.ts'
import { printError } from './output.ts'

export interface AppFlags {
  readonly app?: string
  readonly servicePort?: number
  readonly port?: number
  readonly config?: string
  readonly restore?: string
  readonly fresh?: true
  readonly realBackups?: true
}

/** Undefined for the shop. Throws `Failure` for flags that do not fit. */
export function appOf(flags: AppFlags, { data, tls }: ClusterConfig): AppSettings | undefined {
  const last = lastApp(data)
  const app = flags.app === undefined ? last : { program: flags.app, cwd: process.cwd() }
  if (app === undefined) {
    if (flags.servicePort !== undefined) throw usageError('--service-port requires --app')
    return undefined
  }
  const subject = flags.app === undefined ? `the application in ${data}` : '--app'
  for (const name of ['config', 'restore'] as const) {
    if (flags[name] !== undefined)
      throw usageError(`--${name} cannot be used with ${subject}: the program passes its own options to join`)
  }
  if (tls !== undefined) throw usageError(`TLS cannot be used with ${subject}; start with --no-tls`)
  const file = resolve(app.cwd, app.program)
  if (!existsSync(file))
    throw usageError(`${file} does not exist; name the main file of the program with --app`)
  if (statSync(file).isDirectory())
    throw usageError(`${file} is a folder; name the main file of the program with --app`)
  if (last?.realBackups && !flags.realBackups && !flags.fresh)
    throw usageError(
      `the last start of ${data} had --real-backups, and its backups would end without that flag: add it again, or use another --data`,
    )
  if (flags.app === undefined) printError(`running the application of the last start: ${file}`)
  // Clients know the service by its address, so it moves only when a port is given.
  const servicePort = flags.servicePort ?? (flags.port === undefined ? last?.servicePort : undefined)
  return { ...app, servicePort, realBackups: flags.realBackups }
}
