/** Random uploads, attachments and deletions under faults. The state of each post is the model of its files. */
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { FileRejected, IndefiniteError, simulate, type Transaction, Unavailable } from '../../index.ts'
import { actors, bodyOf, bytesOf, chunkBytes, download, internalRows, Post } from './files.fixture.ts'

const seeds = Number(process.env.SEEDS ?? 8)
const tenants = ['a', 'b']
const pick = <Item>(items: readonly Item[]) => items[Math.floor(Math.random() * items.length)] as Item

function unlessExpected(error: unknown): void {
  if (![Unavailable, IndefiniteError, FileRejected].some(type => error instanceof type)) throw error
}

async function change(tx: Transaction, key: string, id: string, choice: number): Promise<unknown> {
  const post = tx.get(Post, key)
  const before = await post.get()
  const others = before?.files.filter(file => file.id !== id) ?? []
  if (choice < 0.15) return post.delete()
  if (choice < 0.3) {
    const detached = others.pop()
    return (
      detached &&
      (await tx.detach(Post, key, detached.id)) &&
      post.update({ files: before?.files.filter(file => file !== detached) })
    )
  }
  const files = [...others, await tx.attach(Post, key, id)]
  return before ? post.update({ files }) : post.create({ files })
}

test.each([{}, { clients: 2 }, { replicas: 3 }])(
  '[FL2, FL3, FL6, FL7] under faults, no attached file is lost, and no other file stays: %o',
  { timeout: 600_000 },
  async layout => {
    const uploaded = new Map<string, string[]>()
    let verified = 0
    await simulate(
      { actors, seeds, ...layout },
      app =>
        Promise.all(
          [1, 2, 3].map(async () => {
            for (let step = 0; step < 8; step++) {
              const [tenant, name] = [pick(tenants), String(Math.random())]
              const body = bodyOf(bytesOf(Math.random() < 0.15 ? chunkBytes + 7 : 20, name))
              const file = await app.files
                .put(tenant, body, { name, type: '', maxBytes: 1e6 })
                .catch(unlessExpected)
              if (!file) continue
              // The callers also compete for each other's files.
              const ids = [file.id, ...(uploaded.get(tenant) ?? [])].slice(0, 3)
              uploaded.set(tenant, ids)
              for (const id of [file.id, pick(ids)]) {
                const [key, choice] = [`${tenant}/${pick([1, 2])}`, Math.random()]
                await app.transaction(tx => change(tx, key, id, choice)).catch(unlessExpected)
              }
              await sleep(Math.random() * 700)
            }
          }),
        ),
      async app => {
        uploaded.clear()
        await sleep(86_400_000 + 120_000)
        for (const tenant of tenants) {
          const posts = await app.query(db => db.list(Post, `${tenant}/`))
          const ids = posts.flatMap(({ state }) => state.files.map(({ id }) => id))
          for (const { key, state } of posts)
            for (const { id, name, size } of state.files)
              expect((await download(app, key, id))?.equals(bytesOf(size, name))).toBe(true)
          expect((await internalRows(app, tenant)).filter(row => !ids.some(id => row.includes(id)))).toEqual(
            [],
          )
          verified += ids.length
        }
      },
    )
    expect(verified).toBeGreaterThan(0)
  },
)
