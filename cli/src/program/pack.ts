/** Creates the tarball of the `synod` package, from a fresh build or from an installed copy. */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { isInstalled } from '@synod/cluster/config/command.ts'

/** The folder of the manifest, the manual and the templates: the installed package, or the clone. */
export const packageRoot: string = fileURLToPath(
  new URL(isInstalled ? '../../../../..' : '../../..', import.meta.url),
)

/** Writes the tarball into the folder `target` and returns its path. `built` contains `dist`, and `root` all other files. */
export function pack(root: string, target: string, built: string = root): string {
  // The scripts need the repository, and npm would run `prepare` while packing.
  const { scripts: _, ...manifest } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const staging = mkdtempSync(join(tmpdir(), 'synod-pack-'))
  try {
    writeFileSync(join(staging, 'package.json'), `${JSON.stringify(manifest, null, 2)}\n`)
    for (const file of ['LICENSE', 'README.md', ...manifest.files])
      cpSync(join(file.startsWith('dist/') ? built : root, file), join(staging, file), { recursive: true })
    execFileSync('npm', ['pack', '--loglevel', 'error', '--pack-destination', target], { cwd: staging })
    return join(target, `${manifest.name}-${manifest.version}.tgz`)
  } finally {
    rmSync(staging, { recursive: true })
  }
}
