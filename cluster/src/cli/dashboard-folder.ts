/** Prepares the folder of `synod dashboard`. With `--data .`, it can be the user's own `dashboard/`. */
import { randomBytes } from 'node:crypto'
import { appendFileSync, existsSync, readdirSync, readFileSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { readSecret } from '../config/config.ts'
import { dashboardFile } from '../launcher/data/data-folder.ts'
import { writeDurably } from '../process/durable-file.ts'
import { exitCode, Failure, writableFolder } from '../process/failure.ts'

const ownFiles = [
  'audit.log*',
  'collected.json',
  'dashboard.json',
  'dashboard.log*',
  'incidents.json',
  'traces.db*',
]

/** Throws `Failure` if the folder is not writable, or if the dashboard's settings would replace a file of the user. */
export function prepareDataFolder(data: string): void {
  writableFolder(data)
  const file = dashboardFile(data)
  if (!existsSync(file) || isSettings(readFileSync(file, 'utf8'))) return
  throw new Failure(
    `${file} is not a settings file of Synod, and would be overwritten; move it, or choose another folder with --data`,
    exitCode.usage,
  )
}

function isSettings(text: string): boolean {
  try {
    return typeof JSON.parse(text).secretFile === 'string'
  } catch {
    return false
  }
}

/** It signs the dashboard's links and cookies, which therefore stay valid when the application restarts. */
export function createOwnSecret(file: string): void {
  if (!existsSync(file)) {
    const folder = dirname(file)
    writableFolder(folder)
    const ownRules = [basename(file), ...ownFiles].map(name => `\n/${name}`).join('')
    appendFileSync(join(folder, '.gitignore'), `${readdirSync(folder).length === 0 ? '*' : ownRules}\n`)
    writeDurably(file, randomBytes(32).toString('hex'))
  }
  readSecret(file, "the dashboard's secret")
}
