/** An application with one process, which need not know its own address. */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { actor } from '@synod/library/data/model/actors/definition.ts'
import { join } from '@synod/library/hosts/join/join.ts'
import { expect, test } from 'vitest'
import { cluster } from './program.fixture.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: state => ++state.count } })

test('the status of an application with one process is right, and its folder says how to ask', async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-lone-'))
  const server = createServer()
  const app = await join({ actors: [Counter], data, server, deadlineMs: 60_000 })
  try {
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const { port } = server.address() as AddressInfo
    expect(await app.get(Counter, 'a').add()).toBe(1)
    const { code, out } = await cluster('status', '--url', `${port}/_synod`, '--json')
    const nodes = [{ id: 'n1', url: `http://127.0.0.1:${port}/_synod`, pid: process.pid, state: 'ready' }]
    expect(code).toBe(0)
    expect(JSON.parse(out)).toMatchObject({ cluster: 'app', verdict: { level: 'fine' }, nodes })
    const { err } = await cluster('status', '--data', data)
    expect(err).toContain(`${data} is the data folder of a single process: connect to its cluster with --url`)
  } finally {
    await app.leave()
    server.close()
    rmSync(data, { recursive: true })
  }
})
