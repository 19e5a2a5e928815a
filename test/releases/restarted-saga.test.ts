import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import * as current from '../../cluster/src/app/index.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { Offices, officeToday, secret } from './offices.ts'
import { checkOut } from './released.ts'

test('[SG46] a client of 0.3.0 does not run a restarted saga, and reads its result', async () => {
  const source = await checkOut('686c67cb')
  onTestFinished(() => rmSync(source, { recursive: true }))
  const members = new Offices(() => officeToday, join(source, 'data'), undefined, 1)
  onTestFinished(() => members.stop('SIGKILL'))
  await members.start()
  const keys: string[] = []
  const clientOf = async ({ saga, connect, Impossible }: typeof current, worker: boolean) => {
    const call = (_: object, key: string): string => {
      if (keys.push(key) === 1) throw new Impossible('declined')
      return 'paid'
    }
    const Pay = saga({ type: 'payments', steps: { charge: { call } } })
    const app = await connect({
      urls: [members.url(0)],
      token: adminToken(secret),
      actors: [],
      sagas: [Pay],
      worker,
      deadlineMs: 60_000,
    })
    onTestFinished(() => app.close())
    return { run: () => app.run(Pay, 'a', {}), restart: () => app.sagas.restart(Pay, 'a') }
  }
  const old = await clientOf(await import(join(source, 'cluster/src/app/index.ts')), true)
  await expect(old.run()).rejects.toThrow('declined')
  await expect.poll((await clientOf(current, false)).restart).toMatchObject({ restarts: 1 })
  await expect(old.run()).rejects.toMatchObject({ code: 'SYNOD_NEWER_STATE' })
  await (await clientOf(current, true)).run()
  expect(await old.run()).toEqual({ charge: 'paid' })
  expect(keys).toEqual(['payments/a/charge', 'payments/a/charge~1'])
})
