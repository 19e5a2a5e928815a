/** The agent example as a real process, which is killed during a model call and during an approval. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { root } from './cluster.fixture.ts'

interface Event {
  readonly id?: number
  readonly step?: string
  readonly attempt?: number
  readonly value?: { readonly token?: string; readonly approvalId?: string }
}

const folder = mkdtempSync(join(tmpdir(), 'synod-agent-'))
const port = await freeBasePort()
const tenant = `http://127.0.0.1:${port}/tenants/acme`
const output: string[] = []
let server: ChildProcess | undefined

async function kill() {
  if (server?.kill('SIGKILL')) await once(server, 'exit')
}

async function restart(tokenMs: number) {
  await kill()
  const child = spawn(process.execPath, [join(root, 'cluster/examples/agent/server.ts')], {
    cwd: folder,
    env: { ...process.env, PORT: `${port}`, MOCK_TOKEN_MS: `${tokenMs}` },
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  server = child
  const lines = createInterface(child.stdout).on('line', line => output.push(line))
  await Promise.race([once(lines, 'line'), once(child, 'exit')])
  expect(child.exitCode).toBeNull()
}

const send = (method: string, path: string, body?: object) =>
  fetch(tenant + path, { method, body: JSON.stringify(body) })

/** Resumes after the last of `events`, and appends to them. */
async function follow(events: Event[], isLast: (event: Event) => boolean = () => false) {
  const headers = events.length === 0 ? {} : { 'Last-Event-ID': `${events.at(-1)?.id}` }
  const response = await fetch(`${tenant}/runs/1/events`, { headers })
  expect(response.status).toBe(200)
  let rest = ''
  for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
    const blocks = (rest + chunk).split('\n\n')
    rest = blocks.pop() ?? ''
    for (const block of blocks) {
      const [, id, data = ''] = /^(?:id: (\d+)|event: end)\ndata: (.*)$/.exec(block) ?? []
      const event = { ...JSON.parse(data), id: id && Number(id) }
      events.push(event)
      if (isLast(event)) return events
    }
  }
  return events
}

// The mock model stalls after its first token, so the first kill interrupts its call.
beforeAll(() => restart(3_600_000))
afterAll(async () => {
  await kill()
  rmSync(folder, { recursive: true })
})

test.each([
  [400, 'PUT', '/runs/2', {}],
  [400, 'PUT', '/runs/2', { prompt: 'x'.repeat(5_000) }],
  [400, 'POST', '/runs/2/decisions', { approved: true }],
  [404, 'POST', '/runs/2/decisions', { approvalId: crypto.randomUUID(), approved: true }],
  [404, 'GET', '/runs/2/events', undefined],
])('responds with %i to %s %s', async (status, method, path, body) => {
  expect((await send(method, path, body)).status).toBe(status)
})

test('[WF10] the token stream resumes after kill -9, and each turn is debited once', async () => {
  expect((await send('PUT', '/runs/1', { prompt: 'paxos' })).status).toBe(202)
  const events = await follow([], () => true)
  await restart(1)
  await follow(events, ({ value }) => value?.approvalId !== undefined)
  await restart(1)
  const decision = { approvalId: events.at(-1)?.value?.approvalId, approved: true }
  for (const outcome of ['accepted', 'duplicate'])
    expect(await (await send('POST', '/runs/1/decisions', decision)).json()).toEqual({ outcome })
  await follow(events)

  expect(await follow([])).toEqual(events)
  expect(events.pop()).toEqual({ state: 'completed' })
  expect(events.map(({ id }) => id)).toEqual([...events.keys()])
  const texts: Record<string, string> = {}
  for (const { step, attempt, value } of events) {
    const name = `${step}, attempt ${attempt}`
    if (value?.token !== undefined) texts[name] = (texts[name] ?? '') + value.token
  }
  expect(texts).toEqual({
    'model#1, attempt 1': 'I',
    'model#1, attempt 2': 'I am a mock model, and will search first.',
    'model#2, attempt 1': 'May I mail the result?',
    'model#3, attempt 1': 'The mail was sent.',
  })
  expect(await (await send('GET', '')).json()).toEqual({ credits: 7 })
  await expect.poll(() => output.filter(line => line.startsWith('mock mail'))).toHaveLength(1)
})
