/** Messages through the commands, against real members. */
import { join } from 'node:path'
import { trace } from '@opentelemetry/api'
import { actor, connect } from '@synod/library'
import type { Application } from '@synod/library/application/application.ts'
import type { Logger } from '@synod/library/application/logger.ts'
import { Agent, broken, Ticket } from '@synod/library/data/timers/messages.fixture.ts'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { withTracer } from '@synod/library/hosts/join/tracer.fixture.ts'
import { beforeEach, expect, onTestFinished, test } from 'vitest'
import { cluster } from './program.fixture.ts'

const module = ['--module', join(import.meta.dirname, '../../../library/src/data/timers/messages.fixture.ts')]

async function start(size = 1, actors: readonly unknown[] = [Agent, Ticket], logger?: Logger) {
  const site = await startOrders(size, { actors: actors as never, logger })
  onTestFinished(site.stop)
  const run = (...args: string[]) => cluster(...args, '--url', site.url, '--token', site.token)
  const released = async (key: string) => (await site.app.read(Agent, key)).state.released
  return { site, app: site.app, run, released }
}

beforeEach(() => broken.clear())

test('[OB5, OB7] the Functions page locates a stuck message, and the commands show and drop it', async () => {
  const audit: Record<string, unknown>[] = []
  const log = (_line: string, fields: Record<string, unknown>) => audit.push(fields)
  const { app, run, released } = await start(1, undefined, { info: log, warn: log, error: log })
  broken.add('ann')
  await app.get(Ticket, 'a').run(({ send }) => {
    for (const ticket of ['first', 'second']) send(Agent, 'ann').release({ ticket })
  })
  const [{ id }] = JSON.parse((await run('app', 'get', 'tickets', 'a', '--json')).out).pendingMessages
  expect((await run('app', 'get', 'tickets', 'a')).out).toContain(
    `message ${id}: release to agents ann, sent`,
  )
  const errors = () =>
    (app as unknown as Application).wiring.stats
      ?.metrics()
      .find(({ name }) => name === 'synod_function_errors_total')
      ?.samples.find(({ labels }) => labels?.kind === 'message')
  await expect.poll(errors).toMatchObject({ labels: { function: 'agents.release' } })
  const drop = () => run('app', 'drop-message', 'tickets', 'a', id, ...module)
  expect(await drop()).toMatchObject({ code: 0, out: 'dropped: agents ann release {"ticket":"first"}\n' })
  expect(await drop()).toMatchObject({ code: 1, err: expect.stringContaining('has no pending message') })
  const reports = audit.filter(({ action, status }) => String(action).endsWith('/app/call-report') && status)
  expect(reports.map(({ parameters }) => JSON.parse(String(parameters)))).toEqual(
    ['started', 'committed', 'started', 'failed'].map(phase => ({
      phase,
      type: 'tickets',
      key: 'a',
      method: '(drop-message)',
      args: { id },
    })),
  )
  broken.clear()
  await expect.poll(() => released('ann'), { timeout: 60_000 }).toEqual(['#second'])
})

test('[OB7] drop-message --all discards a whole pair, and no other', async () => {
  const { app, run, released } = await start()
  broken.add('ann').add('bob')
  for (const _ of [1, 2]) await app.get(Ticket, 'a').close([...Array(300).fill('ann'), 'bob'])
  const { pendingMessages } = JSON.parse((await run('app', 'get', 'tickets', 'a', '--json')).out)
  const { id } = pendingMessages.find(({ key }: { key: string }) => key === 'ann')
  expect(await run('app', 'drop-message', 'tickets', 'a', id, '--all', ...module)).toMatchObject({ code: 0 })
  broken.clear()
  await app.get(Ticket, 'a').close(['ann'])
  await expect.poll(() => Promise.all(['ann', 'bob'].map(released))).toEqual([['#a'], ['#a', '#a']])
})

test('[OB8] an import delivers the messages of an export once, after it has written their receivers', async () => {
  const source = await start()
  const agents = Array.from({ length: 60 }, (_, at) => `agent${at}`)
  await source.app.transaction(tx =>
    Promise.all(agents.map(key => tx.get(Agent, key).release({ ticket: 'old' }))),
  )
  for (const key of agents) broken.add(key)
  await Promise.all(agents.map((key, at) => source.app.get(Ticket, `t${at}`).close([key])))
  const file = join(source.site.folder, 'export')
  expect(await source.run('export', '--output', file)).toMatchObject({ code: 0 })
  broken.clear()
  const target = await start()
  for (const flags of [[], ['--on-conflict', 'replace']]) {
    expect(await target.run('import', file, ...flags)).toMatchObject({
      code: 0,
      err: expect.stringContaining('60 pending messages'),
    })
    await expect
      .poll(() => Promise.all(agents.map(target.released)), { timeout: 60_000 })
      .toEqual(agents.map((_, at) => ['#old', `#t${at}`]))
  }
})

test('[OB5, OB6] the first call of a new cluster can send, and a client delivers in its trace', () =>
  withTracer(async () => {
    const traces: unknown[] = []
    const Echo = actor({
      type: 'echoes',
      state: () => ({}),
      on: {
        call(_, hops: number, { send }): void {
          traces.push(trace.getActiveSpan()?.spanContext().traceId)
          if (hops > 0) send(Echo, `${hops}`).call(hops - 1)
        },
      },
    })
    const { site } = await start(3, [])
    const client = await connect({
      urls: [new URL(site.url).origin],
      token: site.token,
      actors: [Echo],
      shared: false,
    })
    onTestFinished(client.close)
    await client.get(Echo, 'a').call(2)
    await expect.poll(() => traces.length, { timeout: 60_000 }).toBeGreaterThanOrEqual(3)
    expect([...new Set(traces)]).toEqual([expect.any(String)])
  }))
