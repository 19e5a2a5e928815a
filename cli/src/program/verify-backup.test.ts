import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { backupFormat, encodeFrame } from '@synod/cluster/backup/format.ts'
import { expect, test } from 'vitest'

const main = fileURLToPath(new URL('../main.ts', import.meta.url))

test('[BU8] verify fails for a backup of a node that had not recovered a group', () => {
  const map = { epoch: 1, keyspaces: {}, groups: {} }
  const salvage = { node: 'n1', missing: [], incompleteKeyspaces: [], recovering: ['kv.0'] }
  const input = Buffer.concat([
    encodeFrame({ type: 'begin', format: backupFormat, id: 'a', cluster: 'shop', madeMs: 1, map, salvage }),
    encodeFrame({ type: 'end', groups: [] }),
  ])
  const { status, stdout } = spawnSync(process.execPath, [main, 'verify', '-'], { input, encoding: 'utf8' })
  expect({ status, stdout }).toEqual({ status: 1, stdout: expect.stringContaining('the backup lacks kv.0') })
})
