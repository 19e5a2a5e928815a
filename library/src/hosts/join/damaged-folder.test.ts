/** A single member whose data folder was changed while it was stopped. */
import { once } from 'node:events'
import { copyFileSync, globSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { replicaType } from '@synod/actors'
import { freeBasePort } from '@synod/cluster/launcher/ports.fixture.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { openSqlite } from '@synod/runtime/host'
import { actorId } from '@synod/runtime/protocol'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'

const Counter = actor({
  type: 'counters',
  state: () => ({ count: 0, text: '' }),
  on: {
    add(counter, length: number) {
      counter.text = crypto.randomUUID().padEnd(length, 'x')
      return ++counter.count
    },
  },
})

let data: string
beforeEach(() => {
  data = mkdtempSync(`${tmpdir()}/synod-damaged-`)
  return () => rmSync(data, { recursive: true })
})

const secret = 'a secret of the test'
const options = () => ({ actors: [Counter], data, secret, deadlineMs: 60_000 })

async function listen() {
  const server = createServer()
  const port = await freeBasePort()
  await once(server.listen(port, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return { server, port }
}

/** Starts and stops the member. Returns the count. */
async function add(): Promise<number> {
  const app = await join(options())
  return app.get(Counter, 'a').add(0).finally(app.leave)
}

/**
 * Like `add`, but writes enough to truncate the log, and waits until `node.db` names a checkpoint of every group. A timer
 * starts the first checkpoint of the directory group, so it can come before or after the last write.
 */
async function fill(): Promise<number> {
  const { server, port } = await listen()
  const app = await join({ ...options(), server })
  onTestFinished(() => app.leave())
  let count = 0
  for (let call = 0; call < 50; call++) count = await app.get(Counter, 'a').add(800_000)
  const groups = async () => {
    const headers = { authorization: `Bearer ${adminToken(secret)}` }
    const response = await fetch(`http://127.0.0.1:${port}/_synod/admin/groups`, { headers })
    return (await response.json()) as { group: string; applied: number; flushed: number }[]
  }
  for (const { group, applied } of await groups())
    await expect
      .poll(async () => (await groups()).find(status => status.group === group)?.flushed)
      .toBeGreaterThanOrEqual(Math.max(applied, 1))
  await app.leave()
  return count
}

test('[LV13] an older node.db is rejected, and the current one still finds all data', async () => {
  await add()
  copyFileSync(`${data}/node.db`, `${data}/older`)
  const count = await fill()
  renameSync(`${data}/node.db`, `${data}/current`)
  renameSync(`${data}/older`, `${data}/node.db`)
  // A slow machine has a checkpoint in the first run.
  const storage = openSqlite(data)
  storage.commit(storage.turn() + 1, [{ actor: actorId(replicaType, 'app.0'), erase: 'file' }])
  storage.close()
  for (const _ of [1, 2]) await expect(add()).rejects.toThrow(/node\.db is older than .*app\.0\.1\.db/)
  renameSync(`${data}/current`, `${data}/node.db`)
  expect(await add()).toBe(count + 1)
})

test('[LV13] a member continues from newer state files that its older node.db names', async () => {
  await fill()
  copyFileSync(`${data}/node.db`, `${data}/older`)
  const count = await fill()
  renameSync(`${data}/older`, `${data}/node.db`)
  expect(await add()).toBe(count + 1)
  expect(await add()).toBe(count + 2)
})

test('[AP92] join rejects if the only copy of a state file is missing or corrupt', async () => {
  const count = await fill()
  const [path = ''] = globSync(`${data}/state/app.0.*.db`)
  const error = {
    code: expect.stringMatching(/^SYNOD_/),
    message: expect.stringMatching(/cannot use state\/app\.0.*restore a backup/),
  }
  renameSync(path, `${data}/moved`)
  await expect(add()).rejects.toMatchObject(error)

  writeFileSync(path, 'x'.repeat(8_192))
  const { server } = await listen()
  await expect(join({ ...options(), server })).rejects.toMatchObject(error)

  renameSync(`${data}/moved`, path)
  expect(await add()).toBe(count + 1)
})
