/** The programs of a released commit, taken from the history of this repository. */
import { execFile } from 'node:child_process'
import { existsSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { promisify } from 'node:util'
import { cachedFolder } from '../build/cached-folder.ts'
import { root } from '../processes/cluster.fixture.ts'
import { MissingProgramError } from '../programs.ts'

const run = promisify(execFile)

export interface Release {
  /** The full commit hash. A remote does not resolve abbreviated ones. */
  readonly hash: string
  readonly version: string
  /** The highest that it supports. */
  readonly clusterVersion: number
}

export const releases = {
  cdf0ece: { hash: 'cdf0ecec83d6ca16d28fd30a529d354303e3ece9', version: '0.1.0', clusterVersion: 0 },
  f3f364cc: { hash: 'f3f364ccb62e7d50ccd9429086f0a9acf273b107', version: '0.1.0', clusterVersion: 1 },
  d7cd9f5c: { hash: 'd7cd9f5c8a3d608ec7f4e5a03b549cb9ae0beaee', version: '0.2.0', clusterVersion: 2 },
  '686c67cb': { hash: '686c67cb1286cc65f28db8ade108181ac42a4d99', version: '0.3.0', clusterVersion: 3 },
  '6d6827d0': { hash: '6d6827d02f90150d8418bf033a7a9ed8d0adb6d9', version: '0.4.0', clusterVersion: 4 },
  '6908c58a': { hash: '6908c58aaba2345d6651ca8862c5f35e93f11729', version: '0.5.0', clusterVersion: 5 },
  '759e6106': { hash: '759e61063bd04249ba87f2dda486a35491d4c5dd', version: '0.6.0', clusterVersion: 6 },
  b9e0fc3f: { hash: 'b9e0fc3fdd02687c684dfe9e2fe2f82de3815f61', version: '0.7.0', clusterVersion: 7 },
  b4058cae: { hash: 'b4058cae7c53808657ddab057614f6ab9c2eb074', version: '0.8.0', clusterVersion: 8 },
} as const satisfies Record<string, Release>

export type ReleasedCommit = keyof typeof releases

/** A rolling upgrade and a rollback span only this release and the current code. */
export const previousCommit: ReleasedCommit = 'b4058cae'
export const previous: Release = releases[previousCommit]

/** Fetches a commit from `origin` unless the clone has it. Throws a `MissingProgramError` if it is unavailable. */
export async function ensureCommit(commit: string, clone: string = root): Promise<void> {
  if (!existsSync(join(clone, '.git'))) {
    throw new MissingProgramError(
      `the sources of ${commit} come from the git history, but ${clone} has none; use a git clone`,
    )
  }
  const hash = Object.entries(releases).find(([name]) => name === commit)?.[1].hash ?? commit
  const options = { cwd: clone, env: { ...process.env, GIT_TERMINAL_PROMPT: '0' } }
  const git = async (...args: string[]): Promise<string> => (await run('git', args, options)).stdout.trim()
  try {
    if ((await git('rev-list', '--ignore-missing', '--no-walk', hash, '--')) !== '') return
    // A depth would truncate the history of a complete clone.
    const depth = (await git('rev-parse', '--is-shallow-repository')) === 'true' ? ['--depth=1'] : []
    await git('fetch', '--quiet', '--no-tags', ...depth, 'origin', hash)
  } catch (cause) {
    throw new MissingProgramError(
      `could not get commit ${commit}; fetch the history with: git fetch --unshallow\n${cause}`,
      { cause },
    )
  }
}

/** Puts the sources of a commit into a new folder. The caller removes it. */
export async function sourcesOf(commit: string): Promise<string> {
  await ensureCommit(commit)
  const folder = mkdtempSync(join(tmpdir(), `synod-${commit}-`))
  await extract(commit, folder)
  return folder
}

async function extract(commit: string, folder: string): Promise<void> {
  const archive = join(folder, 'sources.tar')
  await run('git', ['archive', '--output', archive, commit], { cwd: root })
  await run('tar', ['-xf', archive, '-C', folder])
  rmSync(archive)
}

/**
 * Returns the folder with the sources and dependencies of a commit, which all test runs share. It is outside the
 * clone, because there a missing dependency would resolve to the current code.
 */
export async function installationOf(commit: string): Promise<string> {
  await ensureCommit(commit)
  const hash = (
    await run('git', ['rev-parse', '--verify', `${commit}^{commit}`], { cwd: root })
  ).stdout.trim()
  const cache = join(process.env.XDG_CACHE_HOME || join(homedir(), '.cache'), 'synod-test-releases')
  const folder = join(cache, `${hash}-${process.platform}-${process.arch}`)
  await cachedFolder(folder, async draft => {
    await extract(hash, draft)
    const install = ['install', '--prefer-offline', '--frozen-lockfile', '--prod', '--ignore-scripts']
    await run(join(root, 'node_modules', '.bin', 'pnpm'), install, { cwd: draft })
    // The examples import this development dependency.
    const library = libraryFolderIn(draft)
    const modules = join(draft, existsSync(join(draft, 'library')) ? 'library' : 'cluster', 'node_modules')
    if (existsSync(join(library, 'package.json')))
      symlinkSync(relative(modules, library), join(modules, 'synod'))
  })
  return folder
}

/**
 * Returns a new folder with links to the contents of a commit's installation. The caller removes the folder. It may add
 * entries, but must not write through the links.
 */
export async function checkOut(commit: string): Promise<string> {
  const installation = await installationOf(commit)
  const folder = mkdtempSync(join(tmpdir(), 'synod-checkout-'))
  for (const name of readdirSync(installation)) symlinkSync(join(installation, name), join(folder, name))
  return folder
}

/** The command-line program in the sources of a commit. It has had its own package since 0.8.0. */
export function cliIn(source: string): string {
  return join(source, existsSync(join(source, 'cli')) ? 'cli/src/main.ts' : 'cluster/src/cli/main.ts')
}

/** The folder of the package `synod` in the sources of a commit. It has moved in 0.8.0. */
export function libraryFolderIn(source: string): string {
  return join(source, existsSync(join(source, 'library')) ? 'library/src' : 'cluster/src/app')
}
