import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { entryText } from '@synod/cluster/node/logging/entry-text.ts'
import { connect, Impossible, job, queue, saga, workflow } from '@synod/library'
import { startOrders } from '@synod/library/hosts/join/admin.fixture.ts'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { cluster } from './program.fixture.ts'

describe('with a real application', () => {
  const backoff = { initialMs: 3_600_000, maxMs: 3_600_000 }
  const fail = () => Promise.reject(new Error('no connection'))
  const Daily = queue({ name: 'daily', rate: { count: 1, perMs: 86_400_000 } })
  const Mail = job({ type: 'mails', backoff, run: fail })
  const Report = job({ type: 'reports', queue: Daily, run: () => 'done' })
  const Review = workflow({ type: 'reviews', run: ctx => ctx.receive('score') })
  const Trip = saga({
    type: 'trips',
    steps: {
      hotel: { call: () => 'booked', undo: { call: fail, backoff } },
      flight: { call: () => Promise.reject(new Impossible('sold out')) },
    },
  })
  const code = { actors: [], runs: [Mail, Report, Review, Trip] }
  // Each key is the state in which its run stays.
  const runs = [
    ['job', 'mails', 'retrying'],
    ['job', 'mails', 'delayed'],
    ['job', 'mails', 'cancelled'],
    ['job', 'reports', 'completed'],
    ['job', 'reports', 'queued'],
    ['workflow', 'reviews', 'waiting'],
    ['saga', 'trips', 'compensating'],
  ] as const
  const unfinished = ['compensating', 'delayed', 'queued', 'retrying', 'waiting']
  let member: Awaited<ReturnType<typeof startOrders>>
  let app: Awaited<ReturnType<typeof connect>>
  const run = (...args: string[]) =>
    cluster('saga', ...args, '--url', member.url, '--secret-file', member.secretFile)
  beforeAll(async () => {
    member = await startOrders(1, code)
    app = await connect({
      urls: [member.url],
      token: member.token,
      ...code,
      worker: false,
      deadlineMs: 60_000,
    })
    await app.run(Report, 'completed', {})
    await app.start(Report, {}, { key: 'queued' })
    await app.start(Mail, {}, { key: 'retrying' })
    for (const key of ['delayed', 'cancelled']) await app.start(Mail, {}, { key, delayMs: 3_600_000 })
    await app.sagas.cancel(Mail, 'cancelled')
    await app.start(Review, {}, { key: 'waiting' })
    await app.start(Trip, {}, { key: 'compensating' })
  })
  afterAll(async () => {
    await app.close()
    await member.stop()
  })

  test.each(runs)('[SG70] every command shows the %s %s as %s', async (kind, type, state) => {
    await expect.poll(() => app.sagas.status({ type }, state)).toMatchObject({ phase: state })
    const row = new RegExp(`^${type} +${state} +${state} +\\d`, 'm')
    expect((await run('list', '--state', 'all')).out).toMatch(row)
    if (unfinished.includes(state)) await expect.poll(async () => (await run('list')).out).toMatch(row)
    expect((await run('status', type, state)).out).toMatch(
      new RegExp(`^${kind} +${type} ${state}\n(version .*\n)?state +${state}\n(?!phase)`),
    )
    // Each of these runs rejects its command, and so keeps its state.
    const command = state === 'compensating' ? 'restart' : 'skip'
    const { err } = await run(command, type, state)
    expect(err).toContain(`${kind} ${type} ${state} is ${state}, and`)
    if (kind !== 'saga') expect(err).not.toMatch(/\bsaga\b(?!s)/)
    await expect
      .poll(() => readFileSync(join(member.folder, 'n1', 'node.log'), 'utf8'))
      .toContain(`an operator requested ${kind} ${command}`)
  })

  test('the JSON output and the filters keep the coarse state', async () => {
    expect(
      JSON.parse((await run('list', '--type', 'mails', '--state', 'running', '--json')).out),
    ).toMatchObject({
      sagas: [{ state: 'running' }, { state: 'running' }],
    })
  })

  test.each([
    ['', unfinished],
    ['&prefix=c', ['compensating']],
  ])('the route lists the unfinished runs%s', async (query, keys) => {
    const response = await fetch(`${member.url}/admin/sagas/runs?state=unfinished${query}`, {
      headers: { authorization: `Bearer ${member.token}` },
    })
    const page = (await response.json()) as { runs: { key: string }[] }
    expect(page.runs.map(({ key }) => key).sort()).toEqual(keys)
  })

  test('usage errors name the kind of the definition', async () => {
    const both = { delayMs: 1, at: new Date() }
    await expect(app.start(Mail, {}, both)).rejects.toThrow('job mails: use either')
    await expect(app.start(Review, {}, both)).rejects.toThrow('workflow reviews: use either')
    await expect(app.start(job({ type: 'others', run: fail }))).rejects.toThrow(
      'job others is not registered',
    )
    expect(() => job({ type: 'others', run: fail, onFailure: 1 as never })).toThrow('job others: onFailure')
  })
})

test('[SG70] a log entry in a terminal does not call a job a saga, or a failed run compensated', () => {
  const fields = { saga: 'mails', key: '7', state: 'compensated' }
  expect(entryText('n1', 'warn', 'job mails 7 failed', fields, [])).toBe(
    'synod: warning on n1: job mails 7 failed (type: mails, key: 7)',
  )
  expect(entryText('n1', 'warn', 'other', { state: 'open' }, [])).toContain('(state: open)')
})
