/** Prepares the folder of `synod dashboard`. With `--data .`, it can be the user's own `dashboard/`. */
import { randomBytes } from 'node:crypto'
import { appendFileSync, existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { readSecret } from '@synod/cluster/config/config.ts'
import { dashboardFiles, dashboardGlobs } from '@synod/cluster/launcher/data/dashboard-files.ts'
import { dashboardFile, dashboardFolder } from '@synod/cluster/launcher/data/data-folder.ts'
import { writeDurably } from '@synod/cluster/process/durable-file.ts'
import { writableFolder } from '@synod/cluster/process/failure.ts'
import { errorMessage } from '@synod/runtime/errors'

type Warn = (message: string) => void

export const defaultDataFolder = '.synod-dashboard'

/** The dashboard replaces these files. It appends to its logs, and renames a trace store that it cannot use. */
const replacedFiles = [dashboardFiles.settings, dashboardFiles.incidents, dashboardFiles.collectorProgress]

/** Returns `data`, or a subfolder if a start in `data` would replace a file of the user. */
export function chooseDataFolder(data: string, warn: Warn): string {
  if (hasOwnSettings(data)) return data
  const conflict = replacedFiles.map(name => join(dashboardFolder(data), name)).find(hasContent)
  if (conflict === undefined) return data
  const other = join(data, defaultDataFolder)
  warn(`${conflict} would be overwritten, so the dashboard uses --data ${other} instead`)
  return chooseDataFolder(other, warn)
}

/** Every release writes the settings before the dashboard starts, so they record that the other files are its own. */
function hasOwnSettings(data: string): boolean {
  try {
    const { secretFile, nodes, listen } = JSON.parse(readFileSync(dashboardFile(data), 'utf8'))
    return typeof secretFile === 'string' && Array.isArray(nodes) && typeof listen?.port === 'number'
  } catch {
    // A missing, unreadable or invalid file proves no ownership.
    return false
  }
}

function hasContent(path: string): boolean {
  return existsSync(path) && statSync(path).size > 0
}

/** Throws `Failure` if the folder is not writable. */
export function prepareDataFolder(data: string, warn: Warn): void {
  const folder = dashboardFolder(data)
  writableFolder(folder)
  const file = join(folder, '.gitignore')
  try {
    if (!existsSync(file)) appendFileSync(file, '/.gitignore')
    const present = readFileSync(file, 'utf8').split(/\r?\n/)
    const missing = dashboardGlobs.map(glob => `/${glob}`).filter(rule => !present.includes(rule))
    if (missing.length > 0) appendFileSync(file, `\n${missing.join('\n')}\n`)
  } catch (error) {
    warn(`cannot update ${file}: ${errorMessage(error)}. Do not commit the dashboard's files.`)
  }
}

/** It signs the dashboard's links and cookies, which therefore stay valid when the application restarts. */
export function createOwnSecret(file: string): void {
  if (!existsSync(file)) writeDurably(file, randomBytes(32).toString('hex'))
  readSecret(file, "the dashboard's secret")
}
