import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { keyIn, next } from '../../app.fixture.ts'
import type { Application } from '../../application/application.ts'
import { maxSnapshotBytes, snapshotLimits } from '../groups/range.ts'
import { Account, type Deployment, deploy, numbered, open, transfer } from '../queries/deployments.fixture.ts'
import { maxRetained } from '../replica/change-stream.ts'
import type { Update } from './update.ts'

type View = Map<string, number>

const defaults = [{ ...snapshotLimits }, { ...maxRetained }]
beforeEach(() => {
  snapshotLimits.heapShare *= 2_500 / maxSnapshotBytes()
})
afterEach(() => {
  Object.assign(snapshotLimits, defaults[0])
  Object.assign(maxRetained, defaults[1])
})

/** As a program that does not know `isPartial`. */
function apply(view: View, { actors, isSnapshot }: Update<{ balance: number }>): void {
  if (isSnapshot) view.clear()
  for (const { key, state } of actors) view.set(key, state.balance)
  for (const [key, balance] of view) if (balance === 0) view.delete(key)
}

async function stored(app: Application): Promise<View> {
  return new Map(
    (await app.list(Account, '')).flatMap(({ key, state }) =>
      state.balance === 0 ? [] : [[key, state.balance]],
    ),
  )
}

const tenants = [0, 2, 4].map(group => `${keyIn(group)}/`)
const keys = tenants.flatMap(tenant => numbered(tenant, 20))

describe.each([
  ['a member', undefined, false],
  ['a client', undefined, true],
  ['a member with partitions', 3, false],
])('%s', (_, replicas, isClient) => {
  const run = (program: (app: Application, writer: Application, deployment: Deployment) => Promise<void>) =>
    deploy({ replicas }, async deployment => {
      const [member, writer] = deployment.members
      await open(writer, keys)
      await deployment.environment.sleep(300)
      await program(isClient ? deployment.connect() : member, writer, deployment)
    })

  test('[OQ12] [AP105] receives a large snapshot in parts, in key order', () =>
    run(async (app, writer) => {
      for (const prefix of ['', tenants[1] as string]) {
        const parts = []
        for await (const update of app.watch(Account, prefix))
          if (parts.push(update) && !update.isPartial) break
        expect(parts.length).toBeGreaterThan(1)
        expect(parts.map(({ isSnapshot }) => isSnapshot)).toEqual(parts.map((_, at) => at === 0))
        expect(parts.flatMap(({ actors }) => actors.map(({ key }) => key))).toEqual(
          keys.filter(key => key.startsWith(prefix)),
        )
      }
      const updates = app.watch(Account, '', { snapshot: false })
      expect(await next(updates)).toMatchObject({ isSnapshot: true, actors: [] })
      await writer.get(Account, 'new').add(1)
      expect(await next(updates)).toMatchObject({ isSnapshot: false, actors: [{ key: 'new' }] })
    }))

  test('[AP105] [AP107] completes a consistent snapshot while more commits pass than are retained', () =>
    run(async (app, writer, { environment }) => {
      Object.assign(maxRetained, { changes: 10 })
      let commits = 0
      let isWriting = true
      const write = async (): Promise<void> => {
        for (; isWriting; commits++) {
          const key = (): string => `${tenants[commits % 3]}${1_000 + Math.floor(25 * environment.random())}`
          await transfer(writer, key(), key())
        }
      }
      const writing = write()
      const view: View = new Map()
      for await (const update of app.watch(Account, '')) {
        expect(update.isSnapshot).toBe(view.size === 0)
        apply(view, update)
        if (!update.isPartial) break
        for (const end = commits + 18; commits < end; ) await environment.sleep(10)
      }
      isWriting = false
      await writing
      expect([...view.values()].reduce((sum, balance) => sum + balance)).toBe(keys.length)
    }))

  test('[AP106] resumes after each part, on another process', () =>
    run(async (app, writer, { environment }) => {
      const view: View = new Map()
      const first = await next(app.watch(Account, ''))
      apply(view, first)
      for (let update = first, at = 0; update.isPartial; at++) {
        await transfer(writer, keys[at] as string, keys.at(-1 - at) as string)
        await environment.sleep(300)
        update = await next((at % 2 ? app : writer).watch(Account, '', { after: update.cursor }))
        expect(update.isSnapshot).toBe(false)
        apply(view, update)
      }
      expect(view).toEqual(await stored(writer))
      for (const after of [first.point, first.cursor.replace(/~./, '~f')])
        expect(await next(app.watch(Account, '', { after }))).toMatchObject({ isSnapshot: true })
    }))

  test('[AP107] starts again if the changed states exceed their limit', () =>
    run(async (app, writer, { environment }) => {
      Object.assign(maxRetained, { bytes: 5_000 })
      const updates = app.watch(Account, '')
      await next(updates)
      for (const key of keys.slice(0, 3)) {
        await open(writer, [key], 'x'.repeat(3_000))
        await environment.sleep(200)
      }
      expect(await next(updates)).toMatchObject({ isSnapshot: true, isPartial: true })
    }))
})
