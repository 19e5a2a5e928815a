/** The root `package.json`, which describes the `synod` package however it is installed. */
import { deepStrictEqual } from 'node:assert'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { root } from './compile.ts'

interface Manifest {
  readonly name: string
  readonly version: string
  readonly files: readonly string[]
  readonly engines: { readonly node: string }
  readonly dependencies: Readonly<Record<string, string>>
  readonly optionalDependencies: Readonly<Record<string, string>>
  readonly peerDependencies: Readonly<Record<string, string>>
}

const read = (folder: string): Manifest =>
  JSON.parse(readFileSync(join(root, folder, 'package.json'), 'utf8'))

export const manifest: Manifest = read('.')

/** By package: the version that the workspace installs, and that the build bundles. */
export const testedVersions: Readonly<Record<string, string>> = Object.assign(
  {},
  ...['runtime', 'actors', 'cluster', 'library', 'cli', 'dashboard'].map(part => read(part).dependencies),
)

/** The build-time constant of `node-version.ts`. */
export const ownPackage: Readonly<Record<string, string>> = {
  ownPackage: JSON.stringify({ name: manifest.name, node: manifest.engines.node.replace('>=', '') }),
}

/** The application installs a peer dependency itself, if it uses the entry point that imports it. */
export function withoutPeers(packages: readonly string[]): string[] {
  return packages.filter(name => !Object.hasOwn(manifest.peerDependencies, name))
}

/** Throws unless the manifest declares exactly the imported packages, in the versions that the workspace tests. */
export function checkDependencies(imported: readonly string[]): void {
  const needed = Object.fromEntries(withoutPeers(imported).map(name => [name, `^${testedVersions[name]}`]))
  deepStrictEqual(manifest.dependencies, needed, 'update the dependencies in the root package.json')
}
