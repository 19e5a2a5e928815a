/** Sagas in three real processes that are killed and paused, against a mock payment service. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished, test } from 'vitest'
import { Offices, warehouseToday } from '../releases/offices.ts'
import { Orders, PaymentService } from '../releases/orders.fixture.ts'

test('[SG1, SG12] under kill -9 and SIGSTOP, charges minus refunds equal completed orders', async () => {
  const data = mkdtempSync(join(tmpdir(), 'synod-payments-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const payments = new PaymentService()
  const app = new Offices(() => warehouseToday, data, { provider: await payments.listen() })
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()
  const orders = new Orders(app, 0.3)
  for (const name of ['n1', 'n2', 'n3']) {
    await orders.progress()
    app.signal('SIGSTOP', name)
    // The others take over its sagas, so its workers are stale when it continues.
    await orders.catchUp()
    app.signal('SIGCONT', name)
    await orders.progress()
    await app.stop('SIGKILL', name)
    await app.start(name)
  }
  await orders.progress()
  await app.stop('SIGKILL')
  await app.start()
  console.log(await orders.expectBalanced(payments))
})
