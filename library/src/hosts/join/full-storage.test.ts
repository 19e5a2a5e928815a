/** A real member whose disk reports little free space, with a worker on the member or in a client. */
import { readdirSync, statSync } from 'node:fs'
import { join as inFolder } from 'node:path'
import { organization } from 'better-auth/plugins'
import { expect, onTestFinished, test, vi } from 'vitest'
import type { App } from '../../application/application.ts'
import { authActors, synodAdapter } from '../../better-auth/index.ts'
import { isStorageFull } from '../../data/budget/storage-pause.ts'
import { type Actor, actor } from '../../data/model/actors/definition.ts'
import { job } from '../../runs/jobs/model/definition.ts'
import { queue } from '../../runs/queues/model/definition.ts'
import { workflow } from '../../runs/workflows/model/definition.ts'
import { range } from '../../runs/workflows/workflows.fixture.ts'
import { connect } from '../connect/connect.ts'
import { startOrders } from './admin.fixture.ts'

const disk = vi.hoisted(() => ({ freeBytes: (): number => 2 ** 40 }))
vi.mock(import('@synod/runtime/disk-space'), async original => ({
  ...(await original()),
  freeBytesAt: () => disk.freeBytes(),
}))
vi.setConfig({ testTimeout: 180_000 })

const mb = 2 ** 20
const patiently = { timeout: 90_000, interval: 200 }
const Note = actor({
  type: 'notes',
  state: () => ({ text: '' }),
  on: { write: (note, text: string) => void Object.assign(note, { text }) },
})
const Mails = queue({ name: 'mails', concurrency: 5 })
const retention = { completedMs: 1_000, failedMs: 1_000 }

async function start(where: string, actors: readonly Actor[] = []) {
  disk.freeBytes = () => 2 ** 40
  const sent: string[] = []
  const Mail = job({
    type: 'mails',
    queue: Mails,
    retention,
    run: (_: object, { key }) => void sent.push(key),
  })
  const Digest = workflow({
    type: 'digests',
    retention,
    async run(ctx) {
      await ctx.step('collect', () => 'x'.repeat(2_000), { queue: Mails })
      await ctx.transaction('mark', tx => tx.get(Note, 'digest').write('sent'))
    },
  })
  const Charge = job({
    type: 'charges',
    queue: Mails,
    maxAttempts: 1,
    run: (_: object, { key }): Promise<unknown> => app.get(Note, key).write('charged'),
  })
  const code = { actors: [Note, ...actors], runs: [Mail, Digest, Charge], deadlineMs: 60_000 }
  const member = await startOrders(1, { ...code, worker: where === 'member' })
  onTestFinished(member.stop)
  const open = async () => {
    const response = await fetch(`${member.url}/admin/tokens/worker`, {
      method: 'PUT',
      headers: { authorization: `Bearer ${member.token}`, 'content-type': 'application/json' },
      body: JSON.stringify({ write: ['app'] }),
    })
    const { token } = (await response.json()) as { token: string }
    const client = await connect({ ...code, urls: [member.url], token })
    onTestFinished(() => client.close())
    return client
  }
  await member.app.queues.pause(Mails)
  const app = (where === 'member' ? member.app : await open()) as App
  await app.get(Note, 'digest').write('open')
  /** Resolves to whether full storage rejects this text. Its length decides whether the write enlarges the actor. */
  const rejects = (key: string, text: string): Promise<boolean> =>
    app
      .get(Note, key)
      .write(text)
      .then(
        () => false,
        (error: unknown) => isStorageFull(error) || Promise.reject(error),
      )
  let probes = 1_000
  return {
    app,
    Mail,
    Digest,
    Charge,
    sent,
    folder: member.folder,
    rejectsNewData: () => rejects(`new-${probes++}`, 'new'),
    rejectsChanges: () => rejects('digest', `${probes++}`),
    stored: async () => (await app.sagas.list({ limit: 1_000 })).runs.length,
  }
}

test.each([
  { where: 'member', freeMb: 100 },
  { where: 'client', freeMb: 100 },
  { where: 'member', freeMb: 50 },
  { where: 'client', freeMb: 50 },
])(
  '[FU34, FU35] a $where runs, cancels and erases a backlog with $freeMb MB free',
  async ({ where, freeMb }) => {
    const { app, Mail, Digest, sent, stored, rejectsNewData, rejectsChanges } = await start(where)
    const keys = [...range(20).map(n => `kept/${n}`), 'erased/1', 'cancelled']
    await app.startMany(
      Mail,
      keys.map(key => ({ key, args: {} })),
    )
    await app.start(Digest, {})
    disk.freeBytes = () => freeMb * mb
    await expect.poll(rejectsNewData, patiently).toBe(true)
    expect(await rejectsChanges()).toBe(freeMb < 64)
    await app.sagas.cancel(Mail, 'cancelled')
    await app.erase('erased/', { cancelSagas: true })
    await app.queues.setLimits(Mails, { concurrency: 3 })
    await app.queues.resume(Mails)
    await expect.poll(stored, patiently).toBe(0)
    expect([new Set(sent).size, (await app.read(Note, 'digest')).state.text]).toEqual([20, 'sent'])
    await expect(app.start(Mail, {})).rejects.toMatchObject({ isStorageFull: true })
  },
)

test.each(['member', 'client'])(
  '[FU34, JB75] a %s runs, cancels and deletes the jobs of a chunk in the reserve',
  async where => {
    const { app, Mail, sent, stored, rejectsChanges } = await start(where)
    const startMails = () =>
      app.startMany(
        Mail,
        range(20).map(() => ({ args: {} })),
      )
    const [deleted, cancelled] = await startMails()
    disk.freeBytes = () => 50 * mb
    await expect.poll(rejectsChanges, patiently).toBe(true)
    await expect(startMails()).rejects.toMatchObject({ isStorageFull: true })
    await cancelled?.cancel()
    expect(await app.sagas.delete(Mail, deleted?.key ?? '')).toBe(true)
    await app.queues.resume(Mails)
    await expect.poll(stored, patiently).toBe(0)
    expect(sent).toHaveLength(18)
  },
)

test.each(['member', 'client'])(
  'a %s starts no at-most-once job until there is space, and other jobs pass it',
  async where => {
    const { app, Mail, Charge, sent, rejectsNewData } = await start(where)
    const charges = await app.startMany(
      Charge,
      range(8).map(() => ({ args: {} })),
    )
    await app.start(Mail, {})
    disk.freeBytes = () => 100 * mb
    await expect.poll(rejectsNewData, patiently).toBe(true)
    await app.queues.resume(Mails)
    await expect.poll(() => sent.length, patiently).toBe(1)
    disk.freeBytes = () => 2 ** 40
    expect(await Promise.all(charges.map(charge => charge.result()))).toHaveLength(8)
  },
)

test.each(['member', 'client'].flatMap(where => ['journals', 'chunks'].map(form => [where, form])))(
  '[FU35, JB32] a %s starts no run deep in the reserve, but deletes runs in %s',
  async (where, form) => {
    const { app, Mail, sent, stored, rejectsChanges } = await start(where)
    const [first] = await app.startMany(
      Mail,
      range(20).map(n => ({ key: form === 'chunks' ? undefined : `${n}`, args: {} })),
    )
    const key = first?.key ?? ''
    disk.freeBytes = () => 20 * mb
    await expect.poll(rejectsChanges, patiently).toBe(true)
    await app.queues.resume(Mails)
    // [FU34] A cancellation shrinks a journal, and so is allowed. A job in a chunk would first need a journal.
    if (form === 'chunks')
      await expect(app.sagas.cancel(Mail, key)).rejects.toMatchObject({ isStorageFull: true })
    expect(await app.sagas.delete(Mail, key)).toBe(true)
    expect(await app.queues.purge(Mails)).toEqual({ deleted: 19, skipped: 0 })
    expect([sent, await stored()]).toEqual([[], 0])
  },
)

test('[JB32] purging the backlog that has filled a disk lets it accept new data again', async () => {
  const { app, Mail, folder, rejectsNewData } = await start('member')
  const usedBytes = (): number =>
    readdirSync(folder, { recursive: true, encoding: 'utf8' })
      .map(name => statSync(inFolder(folder, name), { throwIfNoEntry: false })?.size ?? 0)
      .reduce((sum, size) => sum + size, 0)
  disk.freeBytes = () => 320 * mb - usedBytes()
  const args = { text: 'x'.repeat(100_000) }
  const batch = range(10).map(() => ({ args }))
  let started = 0
  // The limit also counts the space that was used in the last seconds, so the first rejections are temporary.
  const fill = async (): Promise<boolean> => {
    while (
      await app.startMany(Mail, batch).then(Boolean, error => !isStorageFull(error) && Promise.reject(error))
    )
      started += batch.length
    return disk.freeBytes() < 200 * mb
  }
  await expect.poll(fill, patiently).toBe(true)
  expect(await app.queues.purge(Mails)).toEqual({ deleted: started, skipped: 0 })
  await expect.poll(disk.freeBytes, patiently).toBeGreaterThan(220 * mb)
  await expect.poll(rejectsNewData, patiently).toBe(false)
})

test.each(['member', 'client'])(
  'a %s deletes a user and erases an organization while the cluster is full',
  async where => {
    const options = { plugins: [organization({ teams: { enabled: true } })] }
    const { app, rejectsNewData } = await start(where, authActors(options))
    const db = synodAdapter(app)(options)
    const add = async (model: string, data: object) =>
      (await db.create<object, { id: string }>({ model, data })).id
    const [userId, organizationId] = [await add('user', {}), await add('organization', { slug: 'acme' })]
    await add('account', { userId })
    await add('team', { organizationId })
    disk.freeBytes = () => 100 * mb
    await expect.poll(rejectsNewData, patiently).toBe(true)
    await db.delete({ model: 'user', where: [{ field: 'id', value: userId }] })
    await app.erase(`${organizationId}/`)
    for (const model of ['user', 'account', 'organization', 'team']) expect(await db.count({ model })).toBe(0)
    await expect(add('user', {})).rejects.toMatchObject({ isStorageFull: true })
  },
)
