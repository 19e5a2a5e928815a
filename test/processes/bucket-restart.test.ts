/** Members that stop while their peers continue to write, with backups on MinIO. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { type Machine, Platform } from './disposable.fixture.ts'
import { type Minio, startMinio } from './minio.fixture.ts'

let minio: Minio
beforeAll(async () => {
  minio = await startMinio()
})
afterAll(() => minio.stop())

/** Resolves at the first acknowledgement. The writes continue until the process has ended. */
async function startWriting(machine: Machine, acknowledged: string[]): Promise<Machine> {
  const first = Promise.withResolvers<Machine>()
  const write = async (): Promise<void> => {
    for (let count = 0; machine.isRunning(); count++) {
      const entry = `${machine.name}${count}`
      if (Array.isArray(await machine.send(entry))) {
        acknowledged.push(entry)
        first.resolve(machine)
      }
      await sleep(100)
    }
    first.reject(new Error(machine.stderr))
  }
  void write()
  return first.promise
}

test.each([undefined, 'slow'] as const)(
  '[BU88, BU138] a rolling restart and a staggered stop under load keep every write (fault: %s)',
  async fault => {
    const platform = new Platform(`${await minio.createBucket()}/app`)
    const port = await freeBasePort()
    const members = Object.fromEntries([0, 1, 2].map(at => [`m${at}`, `127.0.0.1:${port + at}`]))
    platform.options = { ...platform.options, members, secret: 's'.repeat(40) }
    const acknowledged: string[] = []
    const launch = (at: number, data = platform.newPath()) =>
      platform.launch({ name: `m${at}`, data }, port + at)
    const stop = async (machine: Machine): Promise<void> => {
      expect(await machine.stop(), machine.stderr).toBe(0)
      expect(machine.stderr).not.toMatch(/not in the bucket|not current|taken over|a backup has failed/)
    }
    const machines = await Promise.all([0, 1, 2].map(at => startWriting(launch(at), acknowledged)))
    await platform.whenStored()

    for (const [at, machine] of machines.entries()) {
      const created: string[] = []
      // With slow requests, the peers store later points before the stopping member has stored its own.
      minio.fault = ({ headers, method, url = '' }) => {
        if (!headers['user-agent']?.includes(machine.name)) return undefined
        if (method !== 'GET' && /\.(synod|next)(\?|$)/.test(url)) created.push(url)
        return fault
      }
      await stop(machine)
      minio.fault = undefined
      expect(created, 'a stopping member has started another backup').toEqual([])
      await platform.whenStored()
      machines[at] = await startWriting(launch(at, machine.data), acknowledged)
    }
    for (const machine of machines) await stop(machine)

    const restored = await Promise.all([0, 1, 2].map(at => launch(at).send()))
    for (const entries of restored) expect(entries).toEqual(expect.arrayContaining(acknowledged))
  },
)
