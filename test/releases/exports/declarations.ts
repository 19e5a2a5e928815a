/** Emits the type declarations of a source tree. Entry points come from its manifests, so source files can move. */
import { spawnSync } from 'node:child_process'
import { readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from '../../processes/cluster.fixture.ts'
import { sourcesOf } from '../released.ts'

const packages = ['runtime', 'actors', 'cluster']

/** Import specifier → file. */
type EntryPoints = Readonly<Record<string, string>>

export interface Declarations {
  readonly folder: string
  /** The files are relative to `folder`. */
  readonly entryPoints: EntryPoints
}

interface Manifest {
  readonly exports: string | EntryPoints
  readonly devDependencies?: { readonly synod?: string }
}

/** Writes the declarations of the working tree to `folder`, which must exist. */
export function declareCurrent(folder: string): Declarations {
  return emit(root, folder)
}

/** Writes the declarations of a commit to `folder`, which must exist. */
export async function declareRelease(commit: string, folder: string): Promise<Declarations> {
  const source = await sourcesOf(commit)
  try {
    linkDependencies(source)
    return emit(source, folder)
  } finally {
    rmSync(source, { recursive: true })
  }
}

/** A tsconfig.json in which the entry points resolve to `folder`, instead of the installed workspace packages. */
export function compilerConfig(
  { folder, entryPoints }: Declarations,
  extraFiles: readonly string[],
  options: Readonly<Record<string, unknown>> = {},
): string {
  const paths = Object.fromEntries(
    Object.entries(entryPoints).map(([name, file]) => [name, [join(folder, file)]]),
  )
  return JSON.stringify({
    extends: join(root, 'tsconfig.json'),
    compilerOptions: { typeRoots: [join(root, 'node_modules/@types')], paths, ...options },
    include: [],
    files: [...Object.values(paths).flat(), ...extraFiles],
  })
}

function emit(source: string, folder: string): Declarations {
  const entryPoints = entryPointsOf(source)
  const config = join(folder, 'emit.json')
  const options = {
    noEmit: false,
    noCheck: true,
    declaration: true,
    emitDeclarationOnly: true,
    stripInternal: true,
    rootDir: source,
    outDir: folder,
  }
  writeFileSync(config, compilerConfig({ folder: source, entryPoints }, [], options))
  const tsc = spawnSync(join(root, 'node_modules/.bin/tsc'), ['--project', config, '--singleThreaded'], {
    encoding: 'utf8',
  })
  if (tsc.status !== 0)
    throw new Error(`cannot emit the declarations of ${source}: ${tsc.error ?? tsc.stdout + tsc.stderr}`)
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  linkDependencies(folder)
  const emitted = Object.entries(entryPoints).map(([name, file]) => [name, file.replace(/\.ts$/, '.d.ts')])
  return { folder, entryPoints: Object.fromEntries(emitted) }
}

function entryPointsOf(source: string): EntryPoints {
  const manifest = (folder: string): Manifest =>
    JSON.parse(readFileSync(join(source, folder, 'package.json'), 'utf8'))
  const folders = new Map(packages.map(folder => [`@synod/${folder}`, folder]))
  // Releases before 0.2.0 have no `synod` package.
  const link = manifest('cluster').devDependencies?.synod
  if (link !== undefined) folders.set('synod', join('cluster', link.replace(/^link:/, '')))
  return Object.fromEntries(
    [...folders].flatMap(([name, folder]) => {
      const { exports } = manifest(folder)
      const files = typeof exports === 'string' ? { '.': exports } : exports
      return Object.entries(files).map(([subpath, file]) => [join(name, subpath), join(folder, file)])
    }),
  )
}

function linkDependencies(folder: string): void {
  for (const name of packages)
    symlinkSync(join(root, name, 'node_modules'), join(folder, name, 'node_modules'))
}
