/** `backup --from` on the data folders that released commits wrote. */
import { readdirSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { crc32 } from 'node:zlib'
import { expect, test } from 'vitest'
import { rowsIn } from '../../cli/src/export/rows.ts'
import { judgeBackup } from '../../cli/src/verify/backup.ts'
import { worst } from '../../cli/src/verify/finding.ts'
import { readBackup, writeBackup } from '../../cluster/src/backup/file.ts'
import { salvaged } from '../../cluster/src/backup/salvage/salvage.ts'
import { named, opened } from './archives.fixture.ts'
import type { ConfirmedByCluster } from './confirmed.ts'

test.each(named('cluster'))(
  '[BU41] a node of %s yields its values, and its files stay as they are',
  async name => {
    const { data, confirmed } = await opened<ConfirmedByCluster>(name)
    const [folder, file] = [join(data, 'n1'), join(dirname(data), 'salvaged.synod')]
    // A reader's index of the write-ahead log holds no data.
    const contents = () =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter(entry => !entry.endsWith('-shm') && statSync(join(folder, entry)).isFile())
        .map(entry => [entry, crc32(readFileSync(join(folder, entry)))])
    const before = contents()
    const { pieces, missing } = salvaged(folder)
    await writeBackup(file, pieces)
    expect(contents()).toEqual(before)

    const backup = await readBackup(file)
    if (missing.length === 0) expect(worst(judgeBackup(backup))).toBe('ok')
    const rows = new Map(
      Array.from(rowsIn(backup, ['kv']), row => [`/kv/kv/${encodeURIComponent(row.key)}`, row]),
    )
    const gets = confirmed.reads.filter(({ method, path }) => method === 'GET' && path.startsWith('/kv/kv/'))
    expect(gets).not.toEqual([])
    for (const { path, status, answer } of gets) {
      if (status === 404) expect(rows.has(path), path).toBe(false)
      else expect(rows.get(path), path).toMatchObject(answer as object)
    }
  },
)
