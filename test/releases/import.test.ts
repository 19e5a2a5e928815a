/** Imports what the releases export. */
import { execFile } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { expect, onTestFinished, test } from 'vitest'
import { parseExport } from '../../cli/src/export/export.fixture.ts'
import { opened } from './archives.fixture.ts'
import { startCluster } from './cluster.fixture.ts'
import { outputOf } from './commands.ts'
import { checkOut, cliIn } from './released.ts'

function valuesIn(exported: string): Record<string, unknown> {
  return Object.fromEntries(
    parseExport(exported).map(({ keyspace, key, value }) => [`${keyspace}/${key}`, value]),
  )
}

test.each(['686c67cb', '6d6827d0', '6908c58a', '759e6106', 'b9e0fc3f', 'b4058cae'])(
  'an export of %s loads into a new cluster',
  async commit => {
    const source = await checkOut(commit)
    onTestFinished(() => rmSync(source, { recursive: true }))
    const { data } = await opened(`${commit}-backup.tar.br`)
    const file = join(source, 'export.ndjson')
    const options = ['--timeline', 'original', '--keyspace', 'kv,orders,stock,payment', '--output', file]
    await promisify(execFile)(process.execPath, [cliIn(source), 'export', data, ...options])
    const cluster = await startCluster(join(dirname(data), 'imported'), '--nodes', '1')
    expect(await outputOf(cluster.cli('import', file))).toMatch(/\d created/)
    expect(valuesIn(await outputOf(cluster.cli('export')))).toEqual(valuesIn(readFileSync(file, 'utf8')))
    await cluster.verified()
  },
)
