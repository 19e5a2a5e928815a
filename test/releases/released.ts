/** The programs of a released commit, taken from the history of this repository. */
import { execFile } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { root } from '../processes/cluster.fixture.ts'

const run = promisify(execFile)

/** Puts the sources of a commit into a new folder. The caller removes it. */
export async function sourcesOf(commit: string): Promise<string> {
  await run('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).catch(() => {
    throw new Error(`the history here does not reach back to ${commit}; get it with: git fetch --unshallow`)
  })
  const folder = mkdtempSync(join(tmpdir(), `synod-${commit}-`))
  const archive = join(folder, 'sources.tar')
  await run('git', ['archive', '--output', archive, commit], { cwd: root })
  await run('tar', ['-xf', archive, '-C', folder])
  rmSync(archive)
  return folder
}

/** The same with the packages that the sources need. */
export async function checkOut(commit: string): Promise<string> {
  const folder = await sourcesOf(commit)
  const install = ['install', '--prefer-offline', '--frozen-lockfile', '--prod', '--ignore-scripts']
  await run(join(root, 'node_modules', '.bin', 'pnpm'), install, { cwd: folder })
  return folder
}

/** Copies the examples of a release to a new folder, where they import the library of today, and compile with it. */
export function examplesWithToday(source: string, folder: string): string {
  for (const name of ['runtime', 'actors', 'cluster']) {
    cpSync(join(source, name, 'examples'), join(folder, name, 'examples'), { recursive: true })
    for (const part of ['src', 'node_modules', 'package.json'])
      symlinkSync(join(root, name, part), join(folder, name, part))
  }
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  // Through the link, like relative imports: the compiler treats two paths to one file as unrelated types.
  const compilerOptions = { paths: { synod: ['./cluster/src/app/index.ts'] } }
  const settings = { extends: join(root, 'tsconfig.json'), compilerOptions, include: ['*/examples/**/*.ts'] }
  // It has a project of its own.
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ ...settings, exclude: ['**/new-app'] }))
  return folder
}
