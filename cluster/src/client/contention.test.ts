/** The node behind the client is the real gateway's socket, with one key behind it. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import type { Operation, SessionRequest } from '@synod/actors'
import { expect, test } from 'vitest'
import { nodeWhere } from '../node/gateway.fixture.ts'
import { serveClients } from '../node/socket/socket.ts'
import { type Client, connect } from './index.ts'

type Read = Extract<SessionRequest, { type: 'read' }>

/** A client whose node answers through `ask`, while `use` runs. */
async function withNode(ask: (request: SessionRequest) => object, use: (db: Client) => Promise<void>) {
  const node = nodeWhere(async (_to, message) => {
    return { outcome: 'answered', result: ask(message as SessionRequest) }
  })
  const server = createServer().listen(0, '127.0.0.1')
  await once(server, 'listening')
  const stop = serveClients(server, node, error => {
    throw error
  })
  const db = connect([`http://127.0.0.1:${(server.address() as AddressInfo).port}`], { deadlineMs: 60_000 })
  try {
    await use(db)
  } finally {
    db.close()
    stop()
    server.close()
  }
}

const transacted = (outcome: object) => ({ type: 'transacted', id: {}, outcome })
const refused = { status: 'refused', reason: 'checkFailed', operation: 0, detail: 'changed' }

test('[CL11] after a conflict the transaction claims its keys, and keeps them while it tries again', async () => {
  const reads: Read[] = []
  let version = 1
  const ask = (request: SessionRequest) => {
    if (request.type === 'read') {
      reads.push(request)
      return { type: 'read', status: 'ok', values: [{ value: version, version }] }
    }
    if (request.type === 'transact' && request.operations.every(({ op }) => op === 'check')) {
      return transacted({ status: 'committed', results: [] })
    }
    // Somebody else is always faster.
    version += 1
    return transacted(refused)
  }
  await withNode(ask, async db => {
    const taken = db.transaction(async tx => {
      const seen = await tx.get<number>('kv', 'a')
      if (seen === 3) throw new Error('taken')
      tx.put('kv', 'a', 0)
    })
    await expect(taken).rejects.toThrow('taken')
  })
  const holder = reads[1]?.claim?.holder
  expect(reads.slice(0, 3).map(({ claim }) => [claim?.holder, claim?.over])).toEqual([
    [undefined, undefined],
    [holder, undefined],
    [holder, undefined],
  ])
  expect(holder).toBeDefined()
})

test('[CL12] an error because of two values that never were there together does not count', async () => {
  // 40 is always in one of them, and moves after each read.
  let [values, version] = [{ a: 40, b: 0 }, 1]
  const found = ({ key }: { key: string }) => ({ value: values[key as 'a'], version })
  const ask = (request: SessionRequest) => {
    if (request.type === 'read') {
      const answer = { type: 'read', status: 'ok', values: request.keys.map(found) }
      values = { a: values.b, b: values.a }
      version += 1
      return answer
    }
    if (request.type !== 'transact') throw new Error(`unexpected: ${request.type}`)
    const operations = request.operations as readonly Extract<Operation, { key: string }>[]
    const isOld = operations.some(operation => 'version' in operation && operation.version !== version)
    return transacted(isOld ? refused : { status: 'committed', results: operations.map(found) })
  }
  await withNode(ask, async db => {
    const sum = db.transaction(async tx => {
      const all = ((await tx.get<number>('kv', 'b')) ?? 0) + ((await tx.get<number>('kv', 'a')) ?? 0)
      if (all < 40) throw new Error(`${40 - all} more is needed`)
      return all
    })
    expect(await sum).toBe(40)
  })
})
