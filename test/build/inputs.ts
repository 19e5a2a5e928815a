/** The files that determine the test build, and the name that their contents give it. */
import { createHash } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const patterns: readonly string[] = [
  '{runtime,actors,cluster,library,cli}/src/**/*.{ts,json}',
  '{cli/packages,dashboard/server,dashboard/shared,test/build,test/simulation}/**/*.ts',
  'test/contract/patches.ts',
  // The bundler reads the compiler options and the module type from these.
  '{,*/,cli/packages/}{tsconfig,package}.json',
  'pnpm-lock.yaml',
]

export function buildInputs(root: string): { readonly name: string; readonly hashed: ReadonlySet<string> } {
  const files = globSync([...patterns], { cwd: root }).filter(file => !file.endsWith('.test.ts'))
  // The build contains absolute paths, so a moved clone needs a new one.
  const hash = createHash('sha256').update(root)
  for (const file of files.sort()) hash.update(file).update(readFileSync(join(root, file)))
  return { name: hash.digest('hex').slice(0, 16), hashed: new Set(files.map(file => join(root, file))) }
}
