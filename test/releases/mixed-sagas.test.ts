/** Sagas that two releases take over from each other. */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { cli } from '../processes/cluster.fixture.ts'
import { Offices, officeOf, warehouseToday } from './offices.ts'
import { Orders, PaymentService } from './orders.fixture.ts'
import { previousSources } from './previous.fixture.ts'

test('[SG17] sagas and `once` survive a rolling upgrade, a rollback, and finalization', async () => {
  const source = await previousSources()
  const released = officeOf(source, warehouseToday)
  let program = released
  const payments = new PaymentService()
  const app = new Offices(() => program, join(source, 'data'), { provider: await payments.listen() })
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()
  const orders = new Orders(app, 0.3)
  const keys: string[] = []
  const expectOnce = async (at: number) => {
    keys.push(`key-${keys.length}`)
    await app.call(at, '/once', { key: keys.at(-1), result: keys.at(-1) })
    for (const key of keys) expect(await app.call(at + 1, '/once', { key, result: 'again' })).toBe(key)
  }
  for (const next of [warehouseToday, released, warehouseToday]) {
    program = next
    for (const [at, name] of ['n1', 'n2', 'n3'].entries()) {
      await orders.progress()
      await app.stop('SIGKILL', name)
      await app.start(name)
      await expectOnce(at)
    }
    if (next === released) await orders.catchUp()
  }
  await expect
    .poll(() => cli('upgrade', '--confirm', '--url', `${app.url(0)}/_synod`))
    .toMatchObject({ code: 0 })
  await orders.progress()
  await expectOnce(0)
  console.log(await orders.expectBalanced(payments))
})
