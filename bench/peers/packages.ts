/** The npm packages of optional baselines. They are installed outside the project, in the folder `SYNOD_BENCH_PEERS`. */
import { existsSync, readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'

const folder = process.env.SYNOD_BENCH_PEERS

export function packageFile(name: string, file = 'package.json'): string {
  return resolve(folder ?? '', 'node_modules', name, file)
}

/** Explains how to install the packages, unless all are installed. A name may end in `@VERSION`, which is not checked. */
export function missingPackages(system: string, names: readonly string[]): string | undefined {
  const isInstalled = (name: string): boolean => existsSync(packageFile(name.replace(/(?<=.)@.*/, '')))
  if (folder !== undefined && names.every(isInstalled)) return undefined
  const prefix = folder ?? '../peers'
  return `${system} was not measured: run npm install --prefix ${prefix} --ignore-scripts ${names.join(' ')}, and set SYNOD_BENCH_PEERS=${prefix}`
}

export function packageVersion(name: string): string {
  return JSON.parse(readFileSync(packageFile(name), 'utf8')).version
}

/** The caller declares the part of the API that it uses, because the project compiles without the package. */
export function loadPackage<Api>(name: string): Api {
  return createRequire(packageFile(name))(name)
}
