import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { EventLog } from '@synod/runtime/host'
import { expect, onTestFinished, test } from 'vitest'
import { cluster } from './program.fixture.ts'

test('events of a saved recording, the newest ones, and of one node', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'events-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const tape = new EventLog(join(folder, 'tape.rec'), 'node', () => ({ node: 'n1', process: 'a' }))
  for (const round of [1, 2, 3]) {
    tape.note('n1/proposer/kv.0', 'leads', { group: 'kv.0', ballot: `${round}.n1.1-a`, why: 'no leader' })
  }
  const file = join(folder, 'saved.rec')
  writeFileSync(file, Buffer.concat([...tape.read(0, Date.now() + 1_000)]))
  tape.close()
  const last = await cluster('events', '--file', file, '--limit', '2', '--node', 'n1')
  expect(last).toMatchObject({ code: 0, err: '' })
  expect(last.out).toMatch(
    /^\S+ {2}n1 leads kv\.0, ballot 2\.n1: the group had no leader\n\S+ {2}n1 leads kv\.0, ballot 3\.n1: the group had no leader\n$/,
  )
  expect(await cluster('events', '--file', file, '--node', 'n2')).toMatchObject({ code: 0, out: '' })
  expect(await cluster('events', '--file', file, '--follow')).toMatchObject({
    code: 2,
    err: '--follow cannot be used with --file',
  })
})
