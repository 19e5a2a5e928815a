/** New code for existing data: in a running process, and after a restart. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { environment } from '../../application/releasable-timers.ts'
import { actor } from '../../data/model/actors/definition.ts'
import { saga } from '../../runs/journal/definition.ts'
import { join } from './join.ts'
import type { JoinOptions } from './join-options.ts'
import type { Joined } from './member.ts'

let folder: string
let warnings: string[]
const apps: Joined[] = []
beforeEach(() => {
  folder = mkdtempSync(`${tmpdir()}/synod-reload-`)
  warnings = []
  vi.spyOn(console, 'warn').mockImplementation(text => warnings.push(text))
})
afterEach(async () => {
  await Promise.all(apps.splice(0).map(app => app.leave()))
  vi.restoreAllMocks()
  rmSync(folder, { recursive: true })
})

async function start(actors: JoinOptions['actors'], more: Partial<JoinOptions> = {}) {
  const app = await join({ actors, data: `${folder}/data`, deadlineMs: 60_000, ...more })
  apps.push(app)
  return app
}

const counts = (step: number, n = 0) =>
  actor({
    type: 'counts',
    alwaysStore: false,
    state: () => ({ n }),
    index: { step: () => step },
    indexVersions: { step: step + 1 },
    timers: {
      tick(count) {
        if (step === 0) throw new Error('no step')
        count.n += step
      },
    },
    on: { add: count => (count.n += step), arm: (_, __, { timer }) => timer('tick', 0) },
  })
const mails = (text: string) => saga({ type: 'mails', steps: { send: { call: () => text } } })

test('[AP90, AP111] another join adds its definitions, and timers, indexes and runs use the latest', async () => {
  const [Old, New, OldMails] = [counts(1), counts(10), mails('old')]
  const app = await start([Old], { runs: [OldMails] })
  await app.get(Old, 'a').add()
  expect(await app.find(Old, 'step', 1)).toHaveLength(1)
  await expect(app.get(New, 'a').add()).rejects.toMatchObject({ code: 'SYNOD_DEFINITION_CONFLICT' })
  await expect(start([Old, New])).rejects.toThrow('two definitions have the type counts')
  await start([New], { runs: [mails('new')] })
  expect(await app.find(Old, 'step', 10)).toHaveLength(1)
  await app.get(Old, 'a').arm()
  await expect.poll(() => app.list(New, '')).toEqual([{ key: 'a', state: { n: 11 } }])
  // Its index differs, so the earlier definition runs the latest method.
  expect(await app.get(Old, 'a').add()).toBe(21)
  expect(await app.run(OldMails, 'a')).toEqual({ send: 'new' })
  expect(warnings).toEqual([])
})

test('[AP91] joins for one folder share a member, and wait for one that leaves', async () => {
  const Old = counts(1)
  const [app, same] = await Promise.all([start([Old]), start([counts(10)])])
  expect(same).toBe(app)
  expect(await app.get(Old, 'a').add()).toBe(10)
  await expect(start([Old], { deadlineMs: 5 })).rejects.toThrow('these options differ: deadlineMs')
  const [, next] = await Promise.all([app.leave(), start([Old])])
  expect(await next.get(Old, 'a').add()).toBe(11)
})

test('[AP92] a failed join releases the folder and the server', async () => {
  const server = createServer()
  const { emit } = server
  await expect(start([{ ...counts(1), type: 'synod.once' }], { server })).rejects.toThrow('rename one')
  expect([server.emit, server.listenerCount('upgrade')]).toEqual([emit, 0])
  await start([], { server })
})

test('[AP82] a changed initial state is reported at startup, also after a restore', async () => {
  // `join` would stop waiting for the check after 5 s.
  const { schedule } = environment
  vi.spyOn(environment, 'schedule').mockImplementation((ms, run) => schedule(ms === 5_000 ? 60_000 : ms, run))
  const restore = `${folder}/backup.synod`
  await (await start([counts(1, 100)])).backup(restore)
  await start([counts(1, 0)], { data: `${folder}/restored`, restore })
  expect(warnings).toEqual([expect.stringMatching(/counts changed: n from 100 to 0/)])
})

test('[AP83, AP84] throwing, renamed and unregistered timers are logged and kept', async () => {
  const logged = (text: string) =>
    expect
      .poll(() => readFileSync(`${folder}/data/node.log`, 'utf8'))
      .toContain(`timer tick of counts a failed and will be retried: ${text}`)
  const Broken = counts(0)
  const app = await start([Broken])
  await app.get(Broken, 'a').arm()
  await logged('no step')
  await app.leave()
  await start([])
  await logged('this process does not define counts')
  await start([{ ...Broken, definition: { ...Broken.definition, timers: {} } }])
  await logged('this process does not define it')
  const Fixed = counts(1)
  expect(await (await start([Fixed])).get(Fixed, 'a').add()).toBe(2)
})
