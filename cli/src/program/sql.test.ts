import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { encodeFrame } from '@synod/cluster/backup/format.ts'
import { join as joinApplication } from '@synod/library'
import Database from 'better-sqlite3'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { applicationBackupOf } from '../export/export.fixture.ts'
import { cluster } from './program.fixture.ts'
import { Account } from './sql.fixture.ts'

// The original bypasses `process.stdout` for a file, and waits for a callback that the fixture never calls.
vi.mock('./data-output.ts', async original => ({
  ...(await original<object>()),
  writeToStdout: async (bytes: Uint8Array) => void process.stdout.write(bytes),
}))

const module = join(import.meta.dirname, 'sql.fixture.ts')
const rows = { 'ann/accounts': { state: { euros: 2 } }, 'bob/accounts': { state: { credit: 5 }, form: 2 } }
let folder: string
let backup: string
let copy: string

function writeBackup(contents: Record<string, unknown>): void {
  writeFileSync(backup, Buffer.concat(applicationBackupOf(contents).map(encodeFrame)))
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-sql-'))
  backup = join(folder, 'a.synod')
  copy = join(folder, 'copy.db')
  writeBackup(rows)
  vi.stubEnv('TMPDIR', folder)
  return () => {
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  }
})

test('the statements of the guide work on a running application', async () => {
  const server = createServer()
  const app = await joinApplication({ actors: [Account], data: join(folder, 'data'), server })
  try {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    await app.get(Account, 'acme/ann').deposit({ amount: 1, at: new Date('2026-01-01') })
    await app.get(Account, 'acme/ann').reset()
    await app.get(Account, 'acme/ann').deposit({ amount: 40, at: new Date('2027-01-31') })
    await app.get(Account, 'bob').deposit({ amount: 25, at: new Date('2027-02-01') })
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/_synod`
    const guide = readFileSync(join(import.meta.dirname, '../../../docs/how-to/sql.md'), 'utf8')
    const [first = '', ...others] = guide.match(/(?<=synod sql ")[^"]+/g) ?? []
    const { out, ...result } = await cluster('sql', first, '--url', url)
    expect(result).toEqual({ code: 0, err: '' })
    expect(guide).toContain(`\`\`\`text\n${out}\`\`\``)
    expect(await cluster('export', '--format', 'sqlite', '-o', copy, '--url', url)).toMatchObject({
      code: 0,
      err: '',
    })
    for (const statement of others) expect(await cluster('sql', statement, copy)).toMatchObject({ code: 0 })
    const monthly = `select key, deposits, strftime('%m', at) as month, amount
      from accounts join accounts_ledger using (key) order by key`
    expect((await cluster('sql', monthly, copy, '--format', 'csv')).out).toBe(
      'key,deposits,month,amount\nacme/ann,2,01,40\nbob,1,02,25\n',
    )
    const since = "select key from accounts_ledger where at = '2027-01-31T00:00:00.000Z'"
    expect(await cluster('sql', since, copy, '--format', 'csv')).toEqual({
      code: 0,
      out: 'key\nacme/ann\n',
      err: expect.stringMatching(/warning: .* write '2027-01-31 00:00:00.000Z'/),
    })
  } finally {
    await app.leave()
  }
})

test('a kept copy is private, says how old it is, and repeats its warnings', async () => {
  const query = 'select sum(credit) as total from accounts'
  const err = expect.stringMatching(
    /copy\.db is \d+ days old \(as of 19.*\nwarning: accounts has mixed state versions/,
  )
  const expected = { code: 0, out: '[\n{"total":5}\n]\n', err }
  expect(await cluster('sql', query, backup, '--json', '--keep', copy)).toEqual(expected)
  expect(await cluster('sql', query, copy, '--json')).toEqual(expected)
  expect(await cluster('sql', query, backup, '--json', '--keep', copy, '--module', module)).toEqual({
    code: 0,
    out: '[\n{"total":205}\n]\n',
    err: expect.not.stringContaining('warning'),
  })
  expect(statSync(copy).mode & 0o777).toBe(0o600)
  expect(readdirSync(folder)).toEqual(['a.synod', 'copy.db'])
})

test('a statement that could write is rejected, on a new copy and on a kept one', async () => {
  await cluster('export', backup, '--format', 'sqlite', '-o', copy)
  const before = readFileSync(copy)
  const other = join(folder, 'other.db')
  for (const statement of [
    'delete from accounts',
    'with a as (select 1) delete from accounts returning key',
    'select 1; drop table accounts',
    'create temp table t (a)',
    `attach '${other}' as other`,
    `vacuum into '${other}'`,
    'pragma query_only = off',
    'pragma journal_mode = wal',
    'pragma user_version = 1',
  ]) {
    for (const source of [backup, copy])
      expect(await cluster('sql', statement, source), statement).toMatchObject({ code: 2, out: '' })
  }
  expect(await cluster('sql', 'pragma table_info(accounts)', copy)).toMatchObject({ code: 0 })
  expect(readFileSync(copy).equals(before)).toBe(true)
  expect(readdirSync(folder)).toEqual(['a.synod', 'copy.db'])
})

test('a failure names its cause, and changes no file', async () => {
  const sqlite = ['export', backup, '--format', 'sqlite']
  await cluster(...sqlite, '-o', copy)
  const foreign = join(folder, 'own.db')
  new Database(foreign).exec('create table t (a)').close()
  const contents = () => readdirSync(folder).map(name => [name, readFileSync(join(folder, name), 'hex')])
  const fails = async (code: number, message: string, ...args: string[]) => {
    const before = contents()
    expect(await cluster(...args)).toEqual({ code, out: '', err: expect.stringContaining(message) })
    expect(contents()).toEqual(before)
  }
  await fails(2, 'no such table: acounts\nthe tables are: accounts', 'sql', 'select * from acounts', backup)
  await fails(1, 'the statement failed: malformed JSON', 'sql', "select json('{')", copy)
  await fails(2, 'put the statement in quotes', 'sql', 'select', '1')
  await fails(2, '--module applies only to a new copy', 'sql', 'select 1', copy, '--module', module)
  await fails(2, 'not an export of Synod', 'sql', 'select 1', foreign)
  await fails(2, 'is not an earlier copy', 'sql', 'select 1', backup, '--keep', foreign)
  await fails(2, 'require --format sqlite', 'export', backup, '--module', module)
  await fails(2, 'is a backup', ...sqlite, '-o', backup)
  await fails(2, 'is a folder', ...sqlite, '-o', folder)
  await fails(1, 'missing: there is no such file', ...sqlite, '-o', join(folder, 'missing/a.db'))
  await fails(
    2,
    'exports no definition',
    ...sqlite,
    '-o',
    copy,
    '--module',
    join(import.meta.dirname, 'command.ts'),
  )
  writeBackup({ ...rows, 'eve/accounts': 'text' })
  await fails(1, 'cannot read accounts "eve"', ...sqlite, '-o', copy)
  expect(await cluster('sql', 'select key from _unreadable', backup, '--skip-unreadable')).toEqual({
    code: 0,
    out: expect.stringContaining('eve'),
    err: expect.stringContaining('is incomplete'),
  })
  writeFileSync(`${copy}-wal`, 'changes')
  await fails(2, 'copy.db-wal has changes', ...sqlite, '-o', copy)
  rmSync(`${copy}-wal`)
  writeFileSync(copy, readFileSync(copy).subarray(0, 200))
  await fails(1, 'the copy cannot be read', 'sql', 'select 1', copy)
})
