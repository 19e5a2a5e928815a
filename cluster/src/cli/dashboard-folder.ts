/** Prepares the folder of `synod dashboard`. With `--data .`, it can be the user's own `dashboard/`. */
import { randomBytes } from 'node:crypto'
import { appendFileSync, existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { errorMessage } from '@synod/runtime/errors'
import { writeAndSync } from '@synod/runtime/fsync'
import { readSecret } from '../config/config.ts'
import { dashboardFiles, dashboardGlobs, isDashboardFile } from '../launcher/data/dashboard-files.ts'
import { dashboardFile, dashboardFolder } from '../launcher/data/data-folder.ts'
import { syncFolder, writeDurably } from '../process/durable-file.ts'
import { exitCode, Failure, writableFolder } from '../process/failure.ts'

type Warn = (message: string) => void

/** Throws `Failure` if the folder is not writable, or if a start would destroy a file of the user. */
export function prepareDataFolder(data: string, warn: Warn): void {
  const folder = dashboardFolder(data)
  writableFolder(folder)
  // Every release writes the settings before the dashboard starts, so they record that the other files are its own.
  if (existsSync(dashboardFile(data))) requireOwnSettings(dashboardFile(data))
  else copyOriginals(folder, warn)
  ignoreInGit(folder, warn)
}

function requireOwnSettings(file: string): void {
  if (statSync(file).isFile() && isSettings(readFileSync(file, 'utf8'))) return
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

/** Such files are no reason to refuse the start, because an operator may have moved a trace store here. */
function copyOriginals(folder: string, warn: Warn): void {
  const names = readdirSync(folder).filter(
    name =>
      isDashboardFile(name) && !name.startsWith(dashboardFiles.secret) && hasContent(join(folder, name)),
  )
  if (names.length === 0) return
  const conflict = `${folder} already contains ${names.join(', ')}, which the dashboard may change`
  const copies = mkdtempSync(join(folder, `${dashboardFiles.originals}-`))
  try {
    for (const name of names) writeAndSync(join(copies, name), readFileSync(join(folder, name)))
    syncFolder(copies)
    syncFolder(folder)
  } catch (error) {
    rmSync(copies, { recursive: true })
    throw new Failure(
      `${conflict}. Copying failed: ${errorMessage(error)}; choose another folder with --data`,
    )
  }
  warn(`${conflict}. The original contents are saved in ${copies}.`)
}

function hasContent(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false })
  return stats?.isFile() === true && stats.size > 0
}

function ignoreInGit(folder: string, warn: Warn): void {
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
