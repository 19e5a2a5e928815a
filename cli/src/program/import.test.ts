/** `synod import` into an application. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { parseExport } from '../export/export.fixture.ts'
import { exportOf, Wallet } from '../import/import.fixture.ts'
import { cluster } from './program.fixture.ts'

type Member = Awaited<ReturnType<typeof startOrders>>
let source: Member

beforeAll(async () => {
  source = await startOrders(1, { actors: [Wallet] })
})
afterAll(() => source.stop())

function importInto({ folder, url }: Member, text: string, ...options: string[]) {
  writeFileSync(join(folder, 'input'), text)
  return cluster('import', join(folder, 'input'), '--url', url, ...options)
}

async function exportFrom({ folder, url }: Member): Promise<string> {
  expect(await cluster('export', '--url', url, '-o', join(folder, 'output'))).toMatchObject({ code: 0 })
  return readFileSync(join(folder, 'output'), 'utf8')
}

const ledgerOf = async ({ app }: Member, key: string): Promise<unknown[]> =>
  (await app.entries(Wallet, key, 'ledger')).entries.map(({ value }) => value)

test('a round trip keeps every part of an actor, and replaces every part', async () => {
  const target = await startOrders(1, { actors: [Wallet] })
  onTestFinished(target.stop)
  const ann = source.app.get(Wallet, 'acme/ann')
  await Promise.all([
    ann.move('01067'),
    ann.book([1, null]),
    ann.arm(),
    source.app.get(Wallet, 'bo').reward(7),
  ])
  const text = await exportFrom(source)
  const imported = await importInto(target, text)
  expect(imported).toMatchObject({ code: 0, out: 'imported 2 records: 2 created\n' })
  expect(imported.err).not.toContain('warning')
  const contents = (lines: string) => parseExport(lines.replace(/"(fee|clockMs|version)":[\d.]+/g, '"$1":0'))
  expect(contents(await exportFrom(target))).toEqual(contents(text))
  expect(JSON.stringify(await target.app.find(Wallet, 'zip', '01067'))).toContain('acme/ann')
  expect((await cluster('kv', 'scan', '--keyspace', 'app', '--url', target.url)).out).toMatch(
    /^(?!.*#import).*bo\/wallets/s,
  )
  expect((await importInto(target, text)).out).toContain('2 unchanged')

  await target.app.get(Wallet, 'acme/ann').reward(3)
  await target.app.get(Wallet, 'acme/ann').book(['later'])
  expect((await importInto(target, text, '--on-conflict', 'replace')).out).toContain(
    '1 replaced, 1 unchanged',
  )
  await expect.poll(() => exportFrom(target)).not.toContain('later')
  expect(await target.app.get(Wallet, 'acme/ann').show()).toMatchObject({ points: 0 })
  expect(await ledgerOf(target, 'acme/ann')).toEqual([1, null])
})

test('a timer from a much older cluster fires after its remaining time', async () => {
  const value = { state: { zip: '', balance: 0 }, form: 2, timers: { fee: 1e12 + 10 } }
  await importInto(source, exportOf([{ key: 'due/wallets', value, clockMs: 1e12 }]))
  await expect.poll(() => ledgerOf(source, 'due')).toEqual(['fee'])
})

test('plain rows replace an actor only on request, and keep its timers and collections', async () => {
  const cy = source.app.get(Wallet, 'cy')
  await Promise.all([cy.book([1]), cy.arm()])
  const run = (...options: string[]) =>
    importInto(source, 'id;zip;balance;points\ndi;1;0;\ncy;80331;1,5;9\n', '--type', 'wallets', ...options)
  expect(await run()).toMatchObject({
    code: 1,
    err: expect.stringMatching(/line 3: actor wallets "cy" already exists.*nothing was written/s),
  })
  expect((await run('--dry-run', '--on-conflict', 'replace')).out).toContain('1 created, 1 replaced')
  expect((await run('--on-conflict', 'skip')).out).toContain('1 created, 1 skipped')
  expect((await run('--on-conflict', 'replace')).out).toContain('1 replaced, 1 unchanged')
  expect(await cy.show()).toEqual({ zip: '80331', balance: 1.5, points: 9, ledger: 1 })
  expect(await exportFrom(source)).toMatch(/"cy\/wallets".*"fee".*"renew"/)
})

test('a tenant with a pending erasure is rejected', async () => {
  const marker = JSON.stringify({ state: { id: 'a', phase: 'deleting' }, timers: { resume: 1e12 } })
  await cluster('kv', 'put', 'gone/#erasure', marker, '--keyspace', 'app', '--url', source.url)
  const { code, err } = await importInto(
    source,
    'id,zip\ngone/a,1',
    '--type',
    'wallets',
    '--on-conflict',
    'replace',
  )
  expect([code, err]).toEqual([1, expect.stringContaining('line 2: tenant "gone" is being erased')])
})

test('the type of each column is printed, also in a dry run', async () => {
  const options = ['--type', 'wallets', '--header', 'id,balance', '--null', 'none', '--json']
  for (const extra of [['--dry-run'], []]) {
    const { out, err } = await importInto(source, 'typed\t12.50\n', ...options, ...extra)
    expect(err).toContain('none is null\ncolumn "id": string (key)\ncolumn "balance": number (definition)\n')
    expect(JSON.parse(out)).toMatchObject({ created: 1, columns: [{ name: 'id' }, { type: 'number' }] })
  }
})

test('[WT29] a delay keeps its end between clusters whose wall clocks have jumped differently', async () => {
  const jumped = await startOrders(1, { actors: [Wallet] })
  onTestFinished(jumped.stop)
  await jumped.app.get(Wallet, 'ann').arm()
  // A command restores all mocks.
  const { now } = Date
  Date.now = () => now() + 86_400_000
  onTestFinished(() => {
    Date.now = now
  })
  const endOf = (text: string): number => Number(/"steady":{"fee":(\d+)/.exec(text)?.[1])
  await expect.poll(async () => endOf(await exportFrom(jumped))).toBeGreaterThan(Date.now())
  const text = await exportFrom(jumped)
  expect(text).not.toContain('#jumps')

  const target = await startOrders(1, { actors: [Wallet] })
  onTestFinished(target.stop)
  for (const member of [target, jumped]) {
    await importInto(member, text, '--on-conflict', 'replace')
    expect(endOf(await exportFrom(member))).toBeCloseTo(endOf(text), -4)
    expect(await ledgerOf(member, 'ann')).toEqual([])
  }
})
