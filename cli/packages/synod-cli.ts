/** Writes the files that the programs need besides their code: the executable and the dashboard's pages. */
import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { OutputChunk } from 'rolldown'
import { buildPages } from '../../dashboard/server/pages/build.ts'
import { licencesOf } from '../../dashboard/server/pages/licences.ts'
import { root } from './compile.ts'

const start = `#!/usr/bin/env node
import '../synod/node-version.js'
await import('./cli/src/main.js')
`

/** `scratch`: a temporary folder for the dashboard's build. */
export async function writeCliFiles(folder: string, scratch: string): Promise<void> {
  writeFileSync(join(folder, 'synod.js'), start)
  chmodSync(join(folder, 'synod.js'), 0o755)
  writeVersion('dashboard', folder)
  cpSync(await buildPages(scratch), join(folder, 'dashboard', 'pages'), { recursive: true })
  execFileSync(process.execPath, [
    join(root, 'dashboard/server/pages/save-lab.ts'),
    join(folder, 'dashboard', 'lab.html'),
  ])
}

/** Writes the licences of the code in `chunks` and of the dashboard's pages in the folder `cli`. */
export function writeLicences(file: string, chunks: readonly OutputChunk[], cli: string): void {
  const sections = [
    'Third-party code in the library and the CLI\n',
    licencesOf(chunks.flatMap(({ moduleIds }) => moduleIds)),
    'Third-party code and fonts in the dashboard\n',
    readFileSync(join(cli, 'dashboard/pages/assets/licenses.txt'), 'utf8'),
  ]
  writeFileSync(file, sections.join('\n'))
}

/** The dashboard reads its version from the `package.json` of its part. */
function writeVersion(part: string, folder: string): void {
  const { version, type } = JSON.parse(readFileSync(join(root, part, 'package.json'), 'utf8'))
  writeFileSync(join(folder, part, 'package.json'), `${JSON.stringify({ version, type })}\n`)
}
