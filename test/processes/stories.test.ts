/** All stories on a real cluster, each in its short form. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { scenarios } from '../../cli/src/scenarios/catalog.ts'
import type { ScenarioLine } from '../../cli/src/scenarios/line.ts'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import type { ScenariosView } from '../../dashboard/server/actions/scenarios.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { processesWith, RealCluster, until } from './cluster.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.startWithDashboard('--faults')
})
afterAll(() => cluster.destroy())

test.each(scenarios)('$title', async ({ name, seconds }) => {
  const short = seconds === undefined ? [] : ['--seconds', '1']
  const { code, stdout, stderr } = await cluster.cli('story', name, '--json', ...short)
  const lines = stdout.split('\n').flatMap(line => (line === '' ? [] : [JSON.parse(line) as ScenarioLine]))
  const seen = lines.filter(({ state }) => state !== 'running').map(line => `${line.expected}: ${line.seen}`)
  expect({ code, stderr, result: lines.at(-1)?.result }, seen.join('\n')).toEqual({
    ...{ code: 0, stderr: '', result: 'as expected' },
  })
  expect((await cluster.cli('fault', 'list')).stdout).toBe('no injected faults\n')
})

async function ask(method: string, path: string): Promise<ScenariosView> {
  const body = method === 'POST' ? JSON.stringify({ seconds: 600 }) : null
  const answer = await asOwner(`${cluster.dashboard}${path}`, { method, body })
  return (await answer.json()) as ScenariosView
}
const look = () => ask('GET', '/api/views/stories')

async function beginFromPage(): Promise<void> {
  await ask('POST', '/api/stories/messages')
  await until('messages are lost', async () => (await look()).stories.messages?.steps[2]?.state === 'ok')
}

test('a page stops a story, which undoes its faults and proves the data', async () => {
  await beginFromPage()
  expect(await ask('POST', '/api/stories/leader-dies')).toMatchObject({
    detail: 'messages is already running; wait for it to finish, or stop it: DELETE /api/stories',
  })
  await ask('DELETE', '/api/stories')
  await until('it has ended', async () => (await look()).running === undefined)
  const { run, steps } = (await look()).stories.messages ?? {}
  expect(run).toMatchObject({ result: 'stopped', endedMs: expect.any(Number) })
  expect(Object.values(steps ?? {}).at(-1)).toMatchObject({
    state: 'ok',
    seen: expect.stringContaining('sold'),
  })
  expect((await cluster.cli('fault', 'list')).stdout).toBe('no injected faults\n')
})

const playing = (launcher = readRunning(cluster.data)?.launcherUrl ?? '') => processesWith(launcher)

test('a story ends with the process that started it, and undoes its faults', async () => {
  await beginFromPage()
  expect(playing()).toHaveLength(1)
  process.kill(readRunning(cluster.data)?.dashboardProcess?.pid ?? 0, 'SIGKILL')
  await until('it has ended', () => playing().length === 0)
  expect((await cluster.cli('fault', 'list')).stdout).toBe('no injected faults\n')
})

test('neither a story nor a load outlives its cluster', async () => {
  await until('the page is back', async () => (await asOwner(cluster.dashboard)).ok)
  await beginFromPage()
  await asOwner(`${cluster.dashboard}/api/load`, { method: 'POST' })
  const launcher = readRunning(cluster.data)?.launcherUrl
  // A process has its own command line only some moments after it was made.
  await until('both run', () => playing(launcher).length === 2)
  await cluster.stop()
  await until('it has ended', () => playing(launcher).length === 0)
})
