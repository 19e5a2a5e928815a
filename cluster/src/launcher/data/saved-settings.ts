/**
 * The settings of a data folder's last start, which a start without `--config` keeps.
 *
 * They are read from the files that every release generates for the nodes and the dashboard, so they are also current
 * after a rollback. `settings.json` is a copy for when those folders have been emptied.
 */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { parse } from 'yaml'
import { ConfigError } from '../../config/config-error.ts'
import { splitEndpoint } from '../../config/endpoint.ts'
import { clusterSchema } from '../../config/schema.ts'
import { nodeTls } from '../local-ca.ts'
import { writeJson } from '../running.ts'

type Values = Readonly<Record<string, unknown>>

export const settingsFile = 'settings.json'

/** Those that differ from the defaults, as in a configuration file. Throws `ConfigError`. */
export function savedSettings(data: string): Values {
  if (!existsSync(data) || !statSync(data).isDirectory()) return {}
  const all = { ...read(join(data, settingsFile)), ...dashboardSettings(data), ...nodeSettings(data) }
  const defaults: Values = clusterSchema.parse({})
  return Object.fromEntries(
    Object.entries(all).filter(
      ([name, value]) => value !== undefined && !isDeepStrictEqual(value, defaults[name]),
    ),
  )
}

/** Call it when the files of the nodes and the dashboard have been written. */
export function saveSettings(data: string): void {
  writeJson(join(data, settingsFile), { ...dashboardSettings(data), ...nodeSettings(data) })
}

function nodeSettings(data: string): Values {
  const [newest] = readdirSync(data)
    .filter(name => /^n\d+$/.test(name))
    .map(name => join(data, name, 'node.yaml'))
    .filter(existsSync)
    .sort((left, right) => statSync(right).mtimeMs - statSync(left).mtimeMs)
  if (newest === undefined) return {}
  const { listen, access, backup, deadlineMs, idempotency, recordValues, limits, faults, tls } =
    read(newest) ?? {}
  const host = typeof listen === 'string' ? splitEndpoint(listen).host : undefined
  return {
    host,
    access: { hosts: [], ...(access as Values) },
    backup,
    deadlineMs,
    idempotency,
    recordValues,
    limits,
    faults,
    tls: isDeepStrictEqual(tls, nodeTls(true)) ? true : tls,
  }
}

function dashboardSettings(data: string): Values {
  const values = read(join(data, 'dashboard', 'dashboard.json'))
  if (values === undefined) return {}
  const { otlpPort, otlpBodyMiB, otlp, jaeger, tokenFile, requireToken, hosts = [] } = values
  const access = {
    ...(tokenFile !== undefined && { tokenFile }),
    hosts,
    ...(requireToken === true && { requireToken }),
  }
  return { otlpPort, otlpBodyMiB, otlp, jaeger, access }
}

function read(path: string): Values | undefined {
  if (!existsSync(path)) return undefined
  try {
    const values: unknown = parse(readFileSync(path, 'utf8'), { prettyErrors: false })
    if (typeof values !== 'object' || values === null) throw new Error('it contains no settings')
    return values as Values
  } catch (error) {
    throw new ConfigError([
      `${path}: cannot read the settings of the last start (${(error as Error).message}); start with --config`,
    ])
  }
}
