/**
 * Bundles the programs that tests start, once for each state of the sources. From the sources, a process spends
 * most of its startup on resolving and loading a thousand modules.
 *
 * Unlike the package, this build behaves as the clone does. Each module keeps the `import.meta` of its source file, so
 * it prints the same hints and finds the same templates. Only the paths of other programs lead into the build.
 */
import { mkdirSync, symlinkSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type { TestProject } from 'vitest/node'
import { compile, root } from '../../cli/packages/compile.ts'
import { bundledMsgpackr } from '../../cli/packages/private-modules.ts'
import { applyPatches, type Patch } from '../contract/patches.ts'
import { cachedFolder } from './cached-folder.ts'
import { buildInputs } from './inputs.ts'
import {
  builtProgram,
  type EntryPoint,
  entryPoints,
  lateOptimizationFlags,
  sourceProgram,
} from './programs.ts'

/** The entry points of one bundle share their modules, as the library and the client share their error classes. */
const bundles: readonly (readonly EntryPoint[])[] = [
  ['cli', 'launcher'],
  ['node'],
  ['dashboard'],
  ['library', 'client'],
  ['simulation'],
]

const lateOptimization: Patch = {
  file: 'cluster/src/process/node-flags.ts',
  pattern: 'const compileSoon = .*',
  replacement: `const compileSoon = ${JSON.stringify(lateOptimizationFlags)}`,
}

/** Native addons, and a large package that few tests load, each with the package that installs it. */
const externalOwners = { 'better-sqlite3': 'runtime', msgpackr: 'runtime', '@aws-sdk': 'cluster' }
const external = new RegExp(`^(${Object.keys(externalOwners).join('|')})(/|$)`)

/** Vitest's global setup. In watch mode, the sources can change between runs. */
export function setup(project: TestProject): Promise<void> {
  project.onTestsRerun(buildPrograms)
  return buildPrograms()
}

/** Builds if necessary, and makes the build known to child processes. An inherited build may be outdated. */
export async function buildPrograms(): Promise<void> {
  if (process.env.SYNOD_TEST_BUILD === '') return
  const { name, hashed } = buildInputs(root)
  const folder = join(root, 'dist', 'test', name)
  await cachedFolder(folder, async draft => {
    mkdirSync(join(draft, 'node_modules'))
    for (const [name, owner] of Object.entries(externalOwners))
      symlinkSync(join(root, owner, 'node_modules', name), join(draft, 'node_modules', name))
    for (const names of bundles) await bundle(names, { draft, folder, hashed })
  })
  process.env.SYNOD_TEST_BUILD = folder
}

interface Target {
  readonly draft: string
  /** The name that the draft gets when it is complete. */
  readonly folder: string
  /** The files whose contents determine that name. */
  readonly hashed: ReadonlySet<string>
}

async function bundle(names: readonly EntryPoint[], { draft, folder, hashed }: Target): Promise<void> {
  const transform = (code: string, file: string): { code: string; moduleSideEffects: boolean } => {
    const isSource = file.startsWith(root) && !file.slice(root.length).includes('/node_modules/')
    if (isSource && !hashed.has(file))
      throw new Error(`a change to ${file} would not renew the test build; add it to test/build/inputs.ts`)
    return {
      code: isSource ? withSourcePaths(applyPatches([lateOptimization], file, code), file, folder) : code,
      moduleSideEffects: true,
    }
  }
  await compile({
    input: Object.fromEntries(
      names.map(name => [entryPoints[name].replace(/\.ts$/, ''), sourceProgram(name)]),
    ),
    dir: draft,
    chunkFileNames: `chunks/${names[0]}/[name].js`,
    external,
    keepNames: true,
    comments: false,
    plugins: [
      bundledMsgpackr,
      { name: 'source-paths', transform },
      // A module that one program loads lazily may be a static import of another.
      { name: 'quiet', onLog: (_, { code }) => code !== 'INEFFECTIVE_DYNAMIC_IMPORT' },
    ],
  })
}

function withSourcePaths(code: string, file: string, build: string): string {
  const meta = { url: pathToFileURL(file).href, dirname: dirname(file), filename: file }
  return code
    .replace(/new URL\('([^']+)', import\.meta\.url\)/g, (expression, path: string) => {
      const name = bundles.flat().find(name => sourceProgram(name) === join(meta.dirname, path))
      return name === undefined
        ? expression
        : `new URL(${JSON.stringify(pathToFileURL(builtProgram(name, build)))})`
    })
    .replace(/import\.meta\.(url|dirname|filename)/g, (_, field: keyof typeof meta) =>
      JSON.stringify(meta[field]),
    )
}
