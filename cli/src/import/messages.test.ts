/** Imports of pending messages into a real member. */

import { rowKey } from '@synod/library/data/model/actors/keys.ts'
import type { Row } from '@synod/library/data/model/actors/row.ts'
import { Agent, broken, Ticket } from '@synod/library/data/timers/messages.fixture.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { initialCheckpoint } from './checkpoint.ts'
import { exportOf, staged } from './import.fixture.ts'
import { type ConflictPolicy, Loader } from './loader.ts'
import { SocketTarget } from './socket-target.ts'

const message = { id: 'm1', type: 'agents', key: 'ann', method: 'release', args: { ticket: 't' }, atMs: 0 }
const sender = {
  key: rowKey('tickets', 't'),
  value: { state: { isClosed: false }, isPlaceholder: true, outbox: [message] },
}
const receiver = { key: rowKey('agents', 'ann'), value: { state: { released: ['#old'] } } }

async function start() {
  const member = await startOrders(1, {
    actors: [Agent, Ticket] as never,
  })
  onTestFinished(member.stop)
  const ignore = (): void => undefined
  const reporter = { problem: ignore, warning: ignore, note: ignore, progress: ignore }
  const target = new SocketTarget([member.url], member.token, { timeoutMs: 60_000, reporter })
  await target.open()
  onTestFinished(() => target.close())
  const open = async (rows: object[], onConflict: ConflictPolicy) => {
    const { staging, reporter, messages } = await staged(exportOf(rows), {}, target)
    const loader = new Loader(staging, target, {
      id: 'test',
      onConflict,
      reporter,
      timeoutMs: 60_000,
    })
    return { loader, messages }
  }
  const write = async (rows: object[], onConflict: ConflictPolicy) => {
    const { loader } = await open(rows, onConflict)
    await loader.resume()
    await loader.check()
    await loader.write()
    return loader
  }
  const released = async () => (await member.app.read(Agent, 'ann')).state.released
  const delivered = (tickets: string[]) => expect.poll(released, { timeout: 60_000 }).toEqual(tickets)
  const read = async (key: string) => (await target.read('app', [key]))[0]
  return { app: member.app, open, write, delivered, read }
}

beforeEach(() => broken.clear())

test.each<[ConflictPolicy, object[], string[]]>([
  ['skip', [sender, receiver], ['#old', '#t']],
  ['fail', [sender], ['#t']],
  ['replace', [sender], ['#t']],
])('[OB11] an import rejects a message that its receiver may have: %s', async (policy, rows, tickets) => {
  const { open, write, delivered, read } = await start()
  await (await write(rows, policy)).deleteCheckpoints()
  await delivered(tickets)
  await expect.poll(async () => (await read(sender.key))?.version, { timeout: 60_000 }).toBe(0)
  const { loader, messages } = await open(rows, policy)
  await expect(loader.check()).rejects.toThrow('conflicts')
  expect(messages.at(-1)).toContain('message m1 (release to agents ann) could be delivered twice')
})

test('[OB11] an import rejects a message that the cluster can deliver meanwhile', async () => {
  const { write } = await start()
  broken.add('ann')
  await (await write([sender, receiver], 'fail')).deleteCheckpoints()
  await expect(write([sender, receiver], 'replace')).rejects.toThrow('conflicts')
})

test('[OB8] a restart of an import does not release its messages', async () => {
  const { open, write, delivered, read } = await start()
  await write([sender, receiver], 'replace')
  const { loader } = await open([sender, receiver], 'replace')
  await loader.check()
  await loader.restart()
  const stored = (await read(sender.key))?.value as unknown as Row
  expect((await read(`${stored.outbox?.[0]?.importRow}`))?.value).toEqual(initialCheckpoint)
  expect(await loader.write()).toMatchObject({ replaced: 1, unchanged: 1 })
  await loader.deleteCheckpoints()
  await delivered(['#old', '#t'])
})

test('[OB11] a resumed import accepts a receiver that it has written, and that has changed since', async () => {
  const { app, open, write, delivered } = await start()
  // This leaves the checkpoint of an interrupted run that has finished only the receiver's lane.
  await write([receiver], 'skip')
  await app.get(Agent, 'ann').release({ ticket: 'new' })
  await expect((await open([sender, receiver], 'skip')).loader.check()).rejects.toThrow('conflicts')
  await (await write([sender, receiver], 'skip')).deleteCheckpoints()
  await delivered(['#old', '#new', '#t'])
})
