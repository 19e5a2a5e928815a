/** Converts a released folder to state files. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { bytesToImport, replicaType } from '@synod/actors'
import { openSqlite } from '@synod/runtime/host'
import { expect, test } from 'vitest'
import { readLayout } from '../../cluster/src/config/stored-layout.ts'
import { isConverting } from '../../cluster/src/process/conversion-marker.ts'
import { convertData } from '../../cluster/src/upgrade/node/convert-data.ts'
import { opened } from './archives.fixture.ts'

function inspect(folder: string): { turn: number; pendingBytes: number } {
  const storage = openSqlite(folder)
  const replicas = storage.actors().filter(actor => actor.startsWith(replicaType))
  const sizes = replicas.map(actor => bytesToImport(storage.rows(actor), storage.files(actor)))
  const turn = storage.turn()
  storage.close()
  return { turn, pendingBytes: sizes.reduce((sum, size) => sum + size, 0) }
}

test('[LV10, LV11] a conversion checks the free space, yields, and commits no turn', async () => {
  const folder = join((await opened('d7cd9f5c-cluster.tar.br')).data, 'n1')
  const data = { folder, map: readLayout(folder) as never }
  const log = () => undefined
  const before = inspect(folder)
  const storage = openSqlite(folder)
  await expect(convertData(storage, data, log, () => before.pendingBytes)).rejects.toThrow(
    'no data was lost: free some space',
  )
  expect(existsSync(join(folder, 'state'))).toBe(false)

  const conversion = convertData(storage, data, log)
  expect(isConverting(folder)).toBe(true)
  await conversion
  storage.close()
  expect([inspect(folder), isConverting(folder)]).toEqual([{ turn: before.turn, pendingBytes: 0 }, false])
})
