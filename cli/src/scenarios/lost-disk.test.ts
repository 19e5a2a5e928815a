import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { LostDisk } from './lost-disk.ts'

test('a lost disk is kept until everything is proved', () => {
  const data = mkdtempSync(join(tmpdir(), 'synod-lost-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const folder = join(data, 'n1')
  mkdirSync(join(folder, 'state'), { recursive: true })
  for (const name of ['node.db', 'node.db-wal', 'node.log', 'state/kv.0.1.db'])
    writeFileSync(join(folder, name), 'four')
  const disk = new LostDisk(data, 'n1')
  expect(disk.bytes).toBe(12)
  expect(readdirSync(folder).sort()).toEqual(['node.db-wal.lost', 'node.db.lost', 'node.log', 'state.lost'])
  expect(() => new LostDisk(data, 'n1')).toThrow('the data of n1 is not on this machine')
  disk.forget()
  expect(readdirSync(folder)).toEqual(['node.log'])
})
