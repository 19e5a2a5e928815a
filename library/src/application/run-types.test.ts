import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { actor, collection, connect, job, join, simulate } from '../index.ts'

const jobOf = (type: string, result = 1) => job({ type, run: () => result })

test('[AP202] join runs the listed types, also after a hot reload', async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-runs-'))
  const [First, Second, Edited] = [jobOf('first'), jobOf('second'), jobOf('second', 2)]
  const app = await join({ actors: [], runs: [First, Second], data, deadlineMs: 60_000 })
  onTestFinished(() => app.leave().finally(() => rmSync(data, { recursive: true })))
  expect([await app.run(First, 'a'), await app.run(Second, 'a')]).toEqual([1, 1])
  const Added = jobOf('added', 3)
  await join({ actors: [], runs: [Edited, Added], data, deadlineMs: 60_000 })
  expect([await app.run(Second, 'b'), await app.run(Added, 'a')]).toEqual([2, 3])
})

test('[AP202] each function validates the list before it starts anything', async () => {
  const options = { actors: [], runs: [jobOf('a'), undefined as never] }
  await expect(join({ ...options, data: 7 as never })).rejects.toThrow('join: runs[1] is undefined')
  await expect(connect({ ...options, urls: [], token: '' })).rejects.toThrow('connect: runs[1] is undefined')
  await expect(simulate(options, async () => 1)).rejects.toThrow('simulate: runs[1] is undefined')
})

test.each([
  [{ runs: 50 }, 'simulate: runs is 50 (a number): use an array'],
  [{ sagas: [] }, 'simulate has no option sagas: did you mean runs?'],
])('[AP202] runs is the only list of run types: %j', async (options, message) => {
  await expect(simulate({ actors: [], ...options } as never, async () => 1)).rejects.toThrow(message)
})

const User = actor({ type: 'users', state: () => ({ name: '' }) })

test.each([
  [{ actors: [collection()] }, 'actors[0] is {} (a Collection): use the result of actor()'],
  [{ actors: [User, undefined] }, 'actors[1] is undefined'],
  [{ actors: [jobOf('mails')] }, 'actors[0] is mails, which belongs in `runs`'],
  [{ runs: [User] }, 'runs[0] is users, which belongs in `actors`'],
  [{ runs: [{ type: 'a' }] }, 'runs[0] is { type: … } (an object): use the result of job()'],
])('[AP202] an entry that is not a definition of its kind is named: %#', async (lists, message) => {
  await expect(join({ actors: [], data: 7, ...lists } as never)).rejects.toThrow(message)
})

test('[AP202] no method starts an actor as a run', async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-runs-'))
  const given = User as never as ReturnType<typeof jobOf>
  const app = await join({ actors: [User], data, deadlineMs: 60_000 })
  onTestFinished(() => app.leave().finally(() => rmSync(data, { recursive: true })))
  expect(await app.get(User, 'ann').create({ name: 'Ann' })).toEqual({ name: 'Ann' })
  for (const start of [
    () => app.start(given),
    () => app.run(given, 'a'),
    () => app.transaction(tx => tx.start(given)),
    () => app.transaction(tx => tx.run(given, 'a')),
    () => app.transaction(tx => tx.reschedule(given, 'a', { at: 0 })),
  ])
    await expect(start()).rejects.toThrow('not the actor users: call its methods with get')
})
