/** Programs that tests run beside nodes: the system's own, or those of a Debian or conda-forge package, unpacked here. */
import { execFile } from 'node:child_process'
import { globSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { findProgram, isExecutable } from './programs.ts'

export interface ServerProgram {
  readonly path: string
  /** Environment variables that it needs in addition to those of its caller. */
  readonly env: Readonly<Record<string, string>>
}

/**
 * Finds a program on PATH, or in the variable with its name in capitals. Otherwise unpacks its package and the missing
 * libraries; an installed package would start serving. If that is not possible, throws an error with the command that
 * would help.
 */
export async function ensureServer(name: string, from = name): Promise<ServerProgram> {
  const found = findProgram([name], name.toUpperCase())
  if (found !== undefined) return { path: found, env: {} }
  const folder = join(import.meta.dirname, '..', 'node_modules', '.cache', `synod-${from}`)
  const find = () => ['sbin', 'bin'].map(place => join(folder, 'usr', place, name)).find(isExecutable)
  const isDebianRoot = process.getuid?.() === 0 && isExecutable('/usr/bin/apt-get')
  if (find() === undefined && isDebianRoot) await unpack(from, folder)
  const path = find()
  if (path === undefined) {
    const needs = `this test needs ${name}: install it (Debian: apt-get install ${from})`
    throw new Error(`${needs} or set ${name.toUpperCase()} to its path`)
  }
  return { path, env: { LD_LIBRARY_PATH: globSync(join(folder, 'usr', 'lib', '*-linux-gnu*')).join(':') } }
}

/** For programs that Debian lacks: finds one on PATH or in `variable`, or fetches the conda-forge package `from` once. */
export async function ensureCondaServer(
  name: string,
  version: string,
  variable: string,
  from: string = name,
): Promise<ServerProgram> {
  const folder = join(import.meta.dirname, '..', 'node_modules', '.cache', `synod-${from}-${version}`)
  const path = findProgram([name], variable) ?? join(folder, 'bin', name)
  if (isExecutable(path)) return { path, env: {} }
  const micromamba = findProgram(['micromamba'], 'MAMBA_EXE')
  if (micromamba === undefined)
    throw new Error(
      `this test needs ${name} ${version}: install micromamba to fetch it, or set ${variable} to its path`,
    )
  // An interrupted installation leaves a folder that micromamba rejects.
  rmSync(folder, { recursive: true, force: true })
  const channel = ['--override-channels', '--channel', 'conda-forge']
  await promisify(execFile)(micromamba, [
    'create',
    '--yes',
    '--prefix',
    folder,
    ...channel,
    `${from}=${version}`,
  ])
  return { path, env: {} }
}

async function unpack(name: string, folder: string): Promise<void> {
  mkdirSync(join(folder, 'partial'), { recursive: true })
  const run = (program: string, ...args: string[]) => promisify(execFile)(program, args, { cwd: folder })
  await run('apt-get', 'update')
  const only = ['--download-only', '--no-install-recommends', '-o', `Dir::Cache::archives=${folder}`]
  await run('apt-get', 'install', '-y', ...only, name)
  await run('sh', '-c', 'for package in *.deb; do dpkg-deb -x "$package" . || exit; done')
}
