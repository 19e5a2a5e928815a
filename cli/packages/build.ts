/**
 * `pnpm build:packages`: builds the `synod` package into `dist/`, where an install from git finds it, packs it into
 * `dist/packages/`, and prints the tarball's path. `node build.ts <folder>` writes only the tarball, into that folder.
 */
import { cpSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { pack } from '../src/program/pack.ts'
import { browserEntries, buildBrowserCode } from './browser.ts'
import { importedBy, root } from './compile.ts'
import { declare } from './declarations.ts'
import { loadedBy } from './installed-first.ts'
import { checkDependencies, manifest } from './manifest.ts'
import { buildPlaywrightCode, playwrightEntry } from './playwright.ts'
import { buildCode, entries } from './synod.ts'
import { writeCliFiles, writeLicences } from './synod-cli.ts'

const [folder] = process.argv.slice(2)
const target = folder === undefined ? join(root, 'dist', 'packages') : resolve(folder)
mkdirSync(target, { recursive: true })
const draft = mkdtempSync(join(tmpdir(), 'synod-packages-'))
try {
  const dist = join(draft, 'dist')
  const chunks = await buildCode(dist)
  const forTests = await buildPlaywrightCode(dist)
  checkDependencies([...importedBy([...chunks, ...forTests]), ...loadedBy(chunks)])
  await buildBrowserCode(join(dist, 'synod'))
  await declare({ ...entries, playwright: playwrightEntry }, browserEntries, join(dist, 'synod'))
  await writeCliFiles(join(dist, 'synod-cli'), join(draft, 'pages'))
  writeLicences(join(dist, 'THIRD-PARTY-LICENSES.txt'), chunks, join(dist, 'synod-cli'))
  const tarball = pack(root, target, draft)
  if (folder === undefined) {
    for (const file of manifest.files.filter(file => file.startsWith('dist/'))) {
      rmSync(join(root, file), { recursive: true, force: true })
      cpSync(join(draft, file), join(root, file), { recursive: true })
    }
  }
  console.log(tarball)
} finally {
  rmSync(draft, { recursive: true })
}
