import { expect, test } from 'vitest'
import type { Application } from '../../application/application.ts'
import { actor } from '../../index.ts'
import { deploy } from './deployments.fixture.ts'
import { Omissions } from './omissions.ts'

const definition = {
  type: 'users',
  state: () => ({ email: '' }),
  index: { email: (user: { email: string }) => user.email },
}
const User = actor(definition)
const Newer = actor({ ...definition, version: 2 })

type Read = (
  app: Application,
  type: typeof User,
  options?: { allowIncomplete: true },
) => Promise<{ unreadable: unknown }>
const reads: Record<string, Read> = {
  list: (app, type, options) => app.list(type, '', options),
  find: (app, type, options) => app.find(type, 'email', 'ann', options),
  query: (app, type, options) =>
    app.query(async db => ({ unreadable: (await db.find(type, 'email', 'ann', options)).unreadable })),
  watch: async (app, type, options) => {
    for await (const update of app.watch(type, '', options)) return update
    throw new Error('the subscription has ended')
  },
}

test('[SC6] an incomplete result throws, unless the caller allows it', () =>
  deploy({ actors: [User] }, async ({ members: [app], connect }) => {
    await connect({ actors: [Newer] })
      .get(Newer, 'ann')
      .create({ email: 'ann' })
    const omitted = { unreadable: [{ key: 'ann', reason: expect.stringContaining('version 2') }] }
    const error = { ...omitted, code: 'SYNOD_INCOMPLETE_RESULT', type: 'users' }
    for (const read of Object.values(reads)) {
      await expect(read(app, User)).rejects.toMatchObject(error)
      expect((await read(app, User, { allowIncomplete: true })).unreadable).toEqual(omitted.unreadable)
    }
    expect(app.wiring.listPorts.omissions.metric.samples).toEqual([{ labels: { type: 'users' }, value: 8 }])
    await expect(app.transaction(tx => tx.list(User, '', { allowIncomplete: true }))).rejects.toMatchObject(
      error,
    )
  }))

test('[SC6] incomplete results are logged once a minute for each type', () => {
  const lines: unknown[] = []
  let nowMs = 0
  const omissions = new Omissions((_, message, fields) => lines.push([message, fields?.results]), {
    nowMs: () => nowMs,
  })
  const unreadable = ['ann', 'bob'].map(key => ({ key, reason: 'it is newer' }))
  for (nowMs of [0, 1, 60_000]) omissions.record('users', unreadable)
  const message =
    'a query of users cannot read the actor ann and at least 1 more: it is newer. The result is incomplete'
  expect(lines).toEqual([
    [message, 1],
    [message, 3],
  ])
})
