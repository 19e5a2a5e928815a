/** `synod app` as a process, against a partitioned application whose members have no actor code. */
import { execFile } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { listActors } from '../../cli/src/admin-client/actors.ts'
import { clusterProgram } from '../../cli/src/cli-program.ts'
import { Receipt, Wallet } from '../../library/src/data/inspection/wallets.fixture.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { connect } from '../../library/src/index.ts'

test('a scoped token reads all groups, and calls a method from a module', async () => {
  const site = await startOrders(5, { replicas: 3, runs: [] })
  onTestFinished(site.stop)
  const { url } = site
  const runAs = (token: string, ...args: string[]) =>
    new Promise<{ code: unknown; out: string; err: string }>(resolve => {
      const argv = ['--max-old-space-size=256', clusterProgram, ...args, '--url', url, '--token', token]
      execFile(process.execPath, argv, (error, out, err) =>
        resolve({ code: error ? error.code : 0, out, err }),
      )
    })
  const token = (await runAs(site.token, 'token', 'create', 'support', '--write', 'app')).out.trim()
  const run = (...args: string[]) => runAs(token, 'app', ...args)
  const worker = await connect({ urls: [url], token, actors: [Wallet], runs: [Receipt], deadlineMs: 60_000 })
  onTestFinished(worker.close)
  const keys = Array.from({ length: 300 }, (_, at) => `t${at % 40}/w${at}`).sort()
  await Promise.all(keys.map(key => worker.get(Wallet, key).deposit({ amount: 1 })))

  expect((await run('list')).out).toMatch(/wallets +300/)
  const found = { nodes: [{ id: 'n1', url }], launcher: undefined, token }
  for (const prefix of ['', 't1', 't1/', 't1/w1']) {
    const listed: string[] = []
    let after: string | undefined
    do {
      const { actors, next } = await listActors(found, { type: 'wallets', prefix, after, limit: 47 })
      listed.push(...actors.map(({ key }) => key))
      for (const { timers } of actors) expect(timers[0]?.dueAt).toBeCloseTo(Date.now() + 3_600_000, -6)
      after = next
    } while (after !== undefined)
    expect(listed).toEqual(keys.filter(key => key.startsWith(prefix)))
  }

  const file = join(site.folder, 'my actors #1.mjs')
  const fixture = new URL('../../library/src/data/inspection/wallets.fixture.ts', import.meta.url)
  writeFileSync(file, `export * from '${fixture}'\nsetInterval(() => {}, 1_000)\n`)
  const call = ['call', 'wallets', 't1/w1']
  const deposit = [...call, 'deposit', '{"amount":5}', '--idempotency-key', 'ticket-42']
  expect(await run(...deposit)).toMatchObject({ code: 1, err: expect.stringContaining('add --module') })
  expect(await run(...deposit, '--module', file)).toEqual({ code: 0, out: '6\n', err: '' })
  expect(await runAs(site.token, 'app', ...deposit, '--module', file)).toMatchObject({ code: 0, out: '6\n' })
  expect(await run(...call, 'deposit', '{"amount":-9}', '--module', file)).toMatchObject({
    code: 1,
    err: expect.stringContaining('insufficient funds'),
  })
  expect(await run(...call, 'sendReceipt', '--module', file)).toMatchObject({ code: 0 })
  await expect.poll(() => worker.sagas.status(Receipt, 't1/w1')).toMatchObject({ state: 'completed' })
  expect((await run('get', 'wallets', 't1/w1')).out).toContain('collection ledger: length 2')
  const rows = join(site.folder, 'rows.csv')
  writeFileSync(rows, 'id,balance\nimported,5\n')
  expect(await runAs(token, 'import', rows, '--type', 'wallets', '--module', file)).toMatchObject({ code: 0 })
  await Promise.all(keys.slice(0, 20).map(key => worker.get(Wallet, `only-${key}`).reward(1)))
  expect((await listActors(found, { type: 'wallets', prefix: 'only-' })).actors).toHaveLength(20)
  expect((await run('list')).out).toMatch(/wallets +321/)
  await expect
    .poll(() => readFileSync(join(site.folder, 'n1', 'node.log'), 'utf8').match(/(?<=phase\\":\\")\w+/g))
    .toEqual(['committed', 'replayed', 'failed', 'committed'].flatMap(outcome => ['started', outcome]))
})
