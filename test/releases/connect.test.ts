/** Clients of an application that is upgraded from 0.2.0, and whose members then crash and freeze. */
import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { topUp, Wallet } from '../../cluster/src/app/connect/wallets.fixture.ts'
import { connect } from '../../cluster/src/app/index.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { cli } from '../processes/cluster.fixture.ts'
import { Offices, officeOf, officeToday, secret } from './offices.ts'
import { checkOut } from './released.ts'

test('[CN2] [CN4] clients are rejected until the upgrade is finalized, and then survive each member', async () => {
  const source = await checkOut('d7cd9f5c')
  onTestFinished(() => rmSync(source, { recursive: true }))
  let program = officeOf(source)
  const members = new Offices(() => program, join(source, 'data'))
  onTestFinished(() => members.stop('SIGKILL'))
  await members.start()
  const names = ['n1', 'n2', 'n3']
  const TopUp = topUp(async () => 'charged')
  const urls = names.map((_, at) => members.url(at))
  const options = { urls, token: adminToken(secret), actors: [Wallet], sagas: [TopUp], deadlineMs: 120_000 }
  const rejection = () => connect({ ...options, deadlineMs: 1_000 }).then(app => app.close(), String)
  await expect.poll(rejection).toMatch('upgrade it to release 0.3.0')
  program = officeToday
  for (const name of names) {
    await members.stop('SIGKILL', name)
    await members.start(name)
  }
  await expect.poll(rejection).toMatch('upgrade --confirm')
  await expect
    .poll(() => cli('upgrade', '--confirm', '--url', `${urls[0]}/_synod`))
    .toMatchObject({ code: 0 })

  const [web, worker] = await Promise.all([connect({ ...options, worker: false }), connect(options)])
  onTestFinished(async () => void (await Promise.all([web.close(), worker.close()])))
  let [started, finished, isOver] = [0, 0, false]
  const load = Array.from({ length: 8 }, async () => {
    for (; !isOver; finished++) {
      expect(await web.run(TopUp, `order-${started++}`, {})).toMatchObject({ credit: 1 })
      await web.get(Wallet, 'total').add()
    }
  })
  const progress = () => expect.poll(() => finished).toBeGreaterThan(finished + 20)
  for (const name of names) {
    await progress()
    members.signal('SIGSTOP', name)
    await progress()
    await members.stop('SIGKILL', name)
    await members.start(name)
  }
  isOver = true
  await Promise.all(load)
  expect(await worker.get(Wallet, 'total').balance()).toBe(started)
  await members.verified()
})
