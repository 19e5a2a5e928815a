/** The rows of the import benchmark, a member that stores them, and the callers that write them one by one. */

import { createServer } from 'node:http'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { actor, connect as connectApp, join } from '../../library/src/index.ts'
import { connectAsOwner } from '../../test/as-owner.fixture.ts'

export type ImportKind = 'keys' | 'actors'
export type ImportLoad =
  | {
      readonly kind: 'member'
      readonly name: string
      readonly members: Record<string, string>
      readonly data: string
    }
  | { readonly kind: ImportKind; readonly urls: readonly string[]; readonly rows: number }

type CustomerState = { name: string; email: string; balance: number; active: boolean }

export const callers = 64
const secret = 'a secret of the import benchmark'
const deadlineMs = 60_000

export const Customer = actor({
  type: 'customers',
  state: (): CustomerState => ({ name: '', email: '', balance: 0, active: false }),
  on: { set: (customer, state: CustomerState) => void Object.assign(customer, state) },
})

export function customer(number: number): [key: string, state: CustomerState] {
  return [
    `c${number}`,
    {
      name: `Customer ${number}`,
      email: `customer${number}@example.org`,
      balance: number % 10_000,
      active: true,
    },
  ]
}

async function writeAll(
  rows: number,
  write: (key: string, state: CustomerState) => Promise<unknown>,
): Promise<void> {
  let next = 0
  const caller = async (): Promise<void> => {
    while (next < rows) await write(...customer(next++))
  }
  await Promise.all(Array.from({ length: callers }, caller))
}

async function run(load: ImportLoad): Promise<void> {
  if (load.kind === 'member') {
    const { name, members, data } = load
    const server = createServer().listen(Number(members[name]?.split(':')[1]), '127.0.0.1')
    const app = await join({ name, members, data, server, secret, deadlineMs, actors: [Customer] })
    await app.ready
  } else if (load.kind === 'keys') {
    const db = connectAsOwner(load.urls, { deadlineMs })
    await writeAll(load.rows, (key, state) => db.put('kv', key, state))
  } else {
    const app = await connectApp({
      urls: load.urls,
      token: adminToken(secret),
      deadlineMs,
      actors: [Customer],
    })
    await writeAll(load.rows, (key, state) => app.get(Customer, key).set(state))
  }
}

if (import.meta.main)
  process.on('message', (load: ImportLoad) => run(load).then(() => process.send?.('done')))
