import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import pino from 'pino'
import { expect, onTestFinished, test, vi } from 'vitest'
import { join } from '../hosts/join/join.ts'
import { saga } from '../runs/journal/definition.ts'
import { Impossible, Undone } from '../runs/journal/errors.ts'
import { withLogger } from './logger.ts'

const fields = { component: 'synod', node: 'n1', group: 'app.0' }

test('[AP94] each kind of logger receives the message and the fields in its own order', () => {
  const lines: unknown[] = []
  const error = vi.fn()
  const winston = { ...console, error, child() {}, fatal() {}, transports: [] }
  for (const logger of [
    pino({}, { write: line => lines.push(JSON.parse(line)) }),
    { ...console, error },
    winston,
  ])
    withLogger(vi.fn(), 'n1', () => logger)('fatal', 'disk failed', { group: 'app.0' })
  expect(lines).toMatchObject([{ level: 60, msg: 'disk failed', ...fields }])
  expect(error.mock.calls).toEqual(Array(2).fill(['disk failed', fields]))
})

test('[AP94] a logger that throws or rejects does not affect the member, and a reload replaces it', async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-logger-'))
  const Order = saga({
    type: 'orders',
    steps: { pay: { call: () => Promise.reject(new Impossible('declined')) } },
  })
  const options = { actors: [], runs: [Order], data, deadlineMs: 60_000 }
  const broken = () => {
    throw new Error('closed')
  }
  await expect(join({ ...options, logger: broken as never })).rejects.toThrow(
    'with the methods info, warn and error',
  )
  const app = await join({ ...options, logger: { info: broken, warn: async () => broken(), error: broken } })
  onTestFinished(() => app.leave().then(() => rmSync(data, { recursive: true })))
  const file = () => readFileSync(inFolder(data, 'node.log'), 'utf8')
  await expect(app.run(Order, 'a')).rejects.toThrow(Undone)
  await expect.poll(file).toContain('saga orders a failed')
  const warnings: string[] = []
  await join({
    ...options,
    logger: { info() {}, warn: (message: string) => warnings.push(message), error() {} },
  })
  await expect(app.run(Order, 'b')).rejects.toThrow(Undone)
  await expect.poll(() => warnings).toContain('saga orders b failed at step pay: declined')
  expect(file().match(/logger failed: closed/g)).toHaveLength(1)
})
