/**
 * Builds the pages in a process of low priority, once for each state of their sources. A fresh clone needs no build step
 * for this reason.
 */
import { spawn } from 'node:child_process'
import { createHash } from 'node:crypto'
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join, relative, resolve as resolvePath } from 'node:path'
import { lowerPriority } from '../priority.ts'

const root = join(import.meta.dirname, '..', '..')
const program = join(import.meta.dirname, 'build-program.ts')
const builds = join(root, 'dist')
/** Of the pages. The lab runs protocols and their simulator in the browser. */
const sources = [
  'web',
  'shared',
  'server/pages',
  '../cli/src/lab',
  '../cli/src/overview',
  '../cluster/src/recording',
  '../actors/src',
  '../runtime/src',
]
/** An installed package has the pages, and not their sources. */
const installed = join(root, 'pages')

/** The folder of the pages that came with an installed package. */
export function installedPages(): string | undefined {
  return existsSync(installed) ? installed : undefined
}

/** The folder of the finished build. Throws with the compiler's message. `other`: a folder to use if ours is read-only. */
export async function buildPages(other: string): Promise<string> {
  const name = `pages-${sourcesHash()}`
  const known = [join(builds, name), join(other, name)].find(existsSync)
  if (known !== undefined) return known
  const unfinished = join(other, `unfinished-${process.pid}`)
  try {
    await run(unfinished)
    return keep(unfinished, name, other)
  } finally {
    rmSync(unfinished, { recursive: true, force: true })
  }
}

function sourcesHash(): string {
  const hash = createHash('sha256').update(readFileSync(join(root, 'package.json')))
  for (const folder of sources) {
    const files = readdirSync(join(root, folder), { recursive: true, withFileTypes: true })
    const paths = files.filter(one => one.isFile()).map(({ parentPath, name }) => join(parentPath, name))
    for (const path of paths.filter(path => !path.includes('.test.')).sort()) {
      hash.update(relative(root, path)).update(readFileSync(path))
    }
  }
  return hash.digest('hex').slice(0, 16)
}

/** Other clusters find it in the installation. */
function keep(unfinished: string, name: string, other: string): string {
  try {
    mkdirSync(builds, { recursive: true })
    // Whoever finished first has built the same.
    const near = join(builds, `unfinished-${process.pid}`)
    cpSync(unfinished, near, { recursive: true })
    if (existsSync(join(builds, name))) rmSync(near, { recursive: true })
    else renameSync(near, join(builds, name))
    forgetOld(name)
    return join(builds, name)
  } catch {
    // The installation is read-only.
    rmSync(join(other, name), { recursive: true, force: true })
    renameSync(unfinished, join(other, name))
    return join(other, name)
  }
}

/** Running processes have read theirs. */
function forgetOld(name: string): void {
  for (const old of readdirSync(builds)) {
    if (old.startsWith('pages-') && old !== name) rmSync(join(builds, old), { recursive: true, force: true })
  }
}

function run(folder: string): Promise<void> {
  return new Promise((resolve, reject) => {
    // With any other value, the pages get the development version of React, which is ten times slower.
    const env = { ...process.env, NODE_ENV: 'production' }
    // The bundler's file names depend on the working directory, and a package may reuse this build.
    const child = spawn(process.execPath, [program, resolvePath(folder)], {
      cwd: root,
      stdio: ['ignore', 'ignore', 'pipe'],
      env,
    })
    if (child.pid !== undefined) lowerPriority(child.pid)
    const end = () => child.kill('SIGKILL')
    process.once('exit', end)
    let problem = ''
    child.stderr.on('data', (text: Buffer) => {
      problem = (problem + text.toString()).slice(-4_000)
    })
    child.on('error', reject)
    child.on('close', code => {
      process.off('exit', end)
      if (code === 0) resolve()
      else reject(new Error(`cannot build the dashboard: ${problem.trim()}`))
    })
  })
}
