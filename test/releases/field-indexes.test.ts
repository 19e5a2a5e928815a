/** Field indexes and migration steps with the data and the members of the previous release. */
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { keysOf } from '../../library/src/data/queries/loose-types.fixture.ts'
import * as current from '../../library/src/index.ts'
import { root } from '../processes/cluster.fixture.ts'
import { noKeepAlive } from './confirmed.ts'
import { previousSources } from './previous.fixture.ts'
import type { TrackerCommand, TrackerStart } from './tracker.ts'
import { issueOf, type Schema } from './tracker-schema.ts'

const secret = 'the secret of the tracker'
const libraryIn = (source: string): string => join(source, 'library/src/index.ts')

async function startTracker(start: TrackerStart) {
  const program = join(import.meta.dirname, 'tracker.ts')
  const child = fork(program, [JSON.stringify(start)], { execArgv: [], serialization: 'advanced' })
  const exit = once(child, 'exit')
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL')
    await exit
  }
  onTestFinished(kill)
  const response = async (): Promise<unknown> => {
    const [message] = await Promise.race([once(child, 'message'), exit])
    if (typeof message !== 'object' || message === null)
      throw new Error(`the tracker has exited with ${message}`)
    return message.result
  }
  const send = (command: TrackerCommand): Promise<unknown> => {
    child.send(command)
    return response()
  }
  await response()
  return { send, kill }
}

type Tracker = Awaited<ReturnType<typeof startTracker>>

/** Without a checkpoint, the next start would build all indexes from the log, and give them the same IDs again. */
async function checkpoint({ send }: Tracker, address: string): Promise<void> {
  const progress = async () => {
    const headers = { authorization: `Bearer ${adminToken(secret)}`, ...noKeepAlive }
    const response = await fetch(`http://${address}/_synod/admin/groups`, { headers })
    const groups = (await response.json()) as { applied: number; flushed: number }[]
    return groups.reduce((busiest, group) => (group.applied > busiest.applied ? group : busiest))
  }
  const { applied } = await progress()
  await send({ type: 'fillLog' })
  await expect.poll(async () => (await progress()).flushed).toBeGreaterThan(applied)
}

const issue = (number: number) => ({
  number,
  assignee: number % 2 === 0 ? null : 'ann',
  labels: number % 3 === 0 ? ['bug', 'ui', 'bug'] : [],
  estimate: number,
  createdAt: new Date(number),
  seenAt: number,
})

const storedNames = [
  'issues(estimate)',
  'issues(assignee)',
  'issues(project, number)',
  'issues[](labels)',
  'issues(createdAt)',
  'issues(seenAt)',
]

test('[FI4, FI5] one process builds a field index once, rolls back to the previous release, and keeps other indexes through a step', async () => {
  const source = await previousSources()
  const address = `127.0.0.1:${await freeBasePort()}`
  const cluster = { name: 'n1', members: { n1: address }, secret }
  const numbers: number[] = []
  let previous: number | undefined
  /** Each start adds issues and reassigns one, so an index that it wrongly keeps gives wrong results. */
  const run = async (library: string, schema: Schema): Promise<unknown[]> => {
    const start = {
      library: libraryIn(library),
      schema,
      data: join(source, 'data'),
      cluster,
      startNumber: numbers.length,
    }
    const tracker = await startTracker(start)
    const { send } = tracker
    const scale = schema === 'step' ? 60 : 1
    if (previous !== undefined)
      await send({ type: 'update', key: `${previous}`, fields: { assignee: 'bob' } })
    for (let count = 0; count < 4; count++) {
      const number = 10 + numbers.length
      numbers.push(number)
      await send({ type: 'create', key: `${number}`, fields: { ...issue(number), estimate: scale * number } })
    }
    previous = numbers.at(-1)
    const matching = (test: (number: number) => boolean) => numbers.filter(test).map(String)
    const isReassigned = (number: number) => number % 4 === 1 && number !== previous
    const queries: [string, unknown, string[]][] = [
      ['assignee', 'ann', matching(number => number % 2 === 1 && !isReassigned(number))],
      ['assignee', 'bob', matching(isReassigned)],
      ['number', { prefix: ['p'], gte: 12 }, matching(number => number >= 12)],
      ['label', 'bug', matching(number => number % 3 === 0)],
      ['created', { gt: new Date(11) }, matching(number => number > 11)],
      ['seen', { gt: 12 }, matching(number => number > 12)],
      ['estimate', { gte: scale * 11 }, matching(number => number >= 11)],
    ]
    if (schema !== 'functions') queries.push(['assignee', null, matching(number => number % 2 === 0)])
    for (const [index, value, keys] of queries)
      expect(await send({ type: 'find', index, value }), `${schema}: ${index}`).toEqual(keys)
    const ids = library === root ? await send({ type: 'storedIds', names: storedNames }) : []
    await checkpoint(tracker, address)
    await tracker.kill()
    return ids as unknown[]
  }
  const kept = (before: unknown[], after: unknown[]) =>
    storedNames.filter((_, at) => before[at] === after[at])

  await run(source, 'functions')
  const built = await run(root, 'fields')
  expect(built).toEqual(storedNames.map(() => expect.any(Number)))
  expect(kept(built, await run(root, 'fields'))).toEqual(storedNames)
  expect(await run(root, 'functions')).toEqual(storedNames.map(() => undefined))
  await run(source, 'functions')
  const rebuilt = await run(root, 'fields')
  expect(kept(built, rebuilt)).toEqual([])
  await run(source, 'functions')
  const beforeStep = await run(root, 'fields')
  expect(kept(beforeStep, await run(root, 'step'))).toEqual(storedNames.slice(1))
})

test('[FI2, FI4] a client with field indexes queries members of the previous release that have functions of the same names', async () => {
  const source = await previousSources()
  const base = await freeBasePort()
  const members = Object.fromEntries([0, 1, 2].map(at => [`n${at + 1}`, `127.0.0.1:${base + at}`]))
  const [member] = await Promise.all(
    Object.keys(members).map(name =>
      startTracker({
        library: libraryIn(source),
        schema: 'functions',
        data: join(source, name),
        cluster: { name, members, secret },
      }),
    ),
  )
  for (const number of [1, 2, 3])
    await member?.send({ type: 'create', key: `${number}`, fields: issue(number) })
  const Issue = issueOf(current, 'fields')
  const urls = Object.values(members).map(address => `http://${address}`)
  const client = await current.connect({
    urls,
    token: adminToken(secret),
    actors: [Issue],
    deadlineMs: 60_000,
  })
  onTestFinished(() => client.close())
  const find = async (index: string, value: unknown) =>
    keysOf(await client.find(Issue, index, value as never))
  for (const number of [4, 6]) await client.get(Issue, `${number}`).create(issue(number))

  expect(await find('assignee', current.isNull)).toEqual(['2', '4', '6'])
  expect(await find('assignee', 'ann')).toEqual(['1', '3'])
  expect(await find('assignee', current.range({}))).toEqual(['2', '4', '6', '1', '3'])
  expect(await find('number', ['p', 4])).toEqual(['4'])
  expect(await find('label', 'bug')).toEqual(['3', '6'])
  expect(await client.count(Issue, 'assignee', current.isNull as never)).toBe(3)
  expect(await client.count(Issue, 'assignee', current.range({ gte: current.isNull }) as never)).toBe(5)
  await expect(client.get(Issue, 'again').create(issue(1))).rejects.toMatchObject({ name: 'UniqueViolation' })
  const assignOne = () =>
    client.transaction(async tx => {
      const taken = await tx.take(Issue, 'assignee', current.isNull as never)
      await taken?.update({ assignee: 'bob' })
      return taken?.key
    })
  const assigned = await Promise.all([assignOne(), assignOne(), assignOne(), assignOne()])
  expect(assigned.sort()).toEqual(['2', '4', '6', undefined])
  expect(await member?.send({ type: 'find', index: 'assignee', value: 'bob' })).toEqual(['2', '4', '6'])
})
