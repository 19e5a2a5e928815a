import { once } from 'node:events'
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { encodeFrame } from '@synod/cluster/backup/format.ts'
import { actor, counter, join as joinApplication, saga, workflow } from '@synod/library'
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import { backupOf, parseExport } from '../export/export.fixture.ts'
import { cluster } from './program.fixture.ts'

const data = { 'a\nb': 'line\nbreak 🙂', é: { list: [1, null] } }
const bytes = Buffer.concat(Array.from(backupOf({ kv: data }), encodeFrame))
let folder: string
let backup: string
let output: string
const exported = () => parseExport(readFileSync(output, 'utf8'))

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'synod-export-'))
  backup = join(folder, 'a.synod')
  output = join(folder, 'out')
  writeFileSync(backup, bytes)
  writeFileSync(output, 'previous')
  return () => {
    vi.unstubAllEnvs()
    rmSync(folder, { recursive: true })
  }
})

async function listen(server: Server) {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a complete export replaces the file, is private, and leaves no temporary file', async () => {
  vi.stubEnv('TMPDIR', folder)
  expect(await cluster('export', backup, '-o', output)).toMatchObject({
    code: 0,
    out: expect.stringContaining('2 rows'),
  })
  expect(Object.fromEntries(exported().map(({ key, value }) => [key, value]))).toEqual(data)
  expect(statSync(output).mode & 0o077).toBe(0)
  expect(readdirSync(folder)).toEqual(['a.synod', 'out'])
})

test('a failed export names the cause, and changes no file', async () => {
  const fails = async (code: number, message: string, ...args: string[]) => {
    expect(await cluster('export', '-o', output, ...args)).toEqual({
      code,
      out: '',
      err: expect.stringContaining(message),
    })
    expect(readFileSync(output, 'utf8')).toBe('previous')
    expect(readdirSync(folder)).toEqual(['a.synod', 'out'])
  }
  await fails(2, 'is a backup, and was not replaced', backup, '-o', backup)
  await fails(2, 'no keyspace "carts"', backup, '--keyspace', 'kv,carts', '--keyspace', 'kv')
  await fails(2, 'no timeline drill', backup, '--timeline', 'drill')
  await fails(2, 'require a backup', '--at', '2026-01-01T00:00:00Z')
  await fails(2, 'not both', backup, '--data', folder)
  await fails(2, 'use --output', join(folder, 'new.ndjson'))
  await fails(1, 'missing/out: there is no such file', backup, '-o', join(folder, 'missing/out'))
  vi.stubEnv('TMPDIR', join(folder, 'missing'))
  await fails(1, 'set TMPDIR', backup)
  writeFileSync(backup, bytes.subarray(0, -1))
  await fails(1, 'is truncated', backup)
})

test('another node replaces one that fails while it sends', async () => {
  const server = createServer(({ url: path }, response) => {
    if (path?.startsWith('/n1/admin/backup?')) response.write(bytes.subarray(0, -1), () => response.destroy())
    else if (path?.startsWith('/n2/admin/backup?')) response.end(bytes)
    else {
      const nodes = ['n1', 'n2'].map(id => ({ id, url: `${url}/${id}` }))
      const node = path?.match(/^\/(n\d)\//)?.[1]
      response.setHeader('Content-Type', 'application/json').end(JSON.stringify({ node, nodes }))
    }
  })
  const url = await listen(server)
  expect(await cluster('export', '--url', url, '-o', output)).toMatchObject({ code: 0, err: '' })
  expect(exported()).toHaveLength(2)
})

test("an application's export names its actors and counters, and omits the library's records", async () => {
  const Show = actor({
    type: 'shows',
    state: () => ({ buyer: '', left: counter(10) }),
    on: {
      sell(state, buyer: string) {
        state.buyer = buyer
        state.left.add(-1)
      },
    },
  })
  const Mail = saga({ type: 'mails', steps: { send: { call: async () => 'sent' } } })
  const server = createServer()
  const app = await joinApplication({ actors: [Show], runs: [Mail], data: join(folder, 'data'), server })
  try {
    await app.once('request', tx => tx.get(Show, 'abba/monday').sell('ann'))
    await app.run(Mail, 'ann', {})
    const url = `${await listen(server)}/_synod`
    expect(await cluster('export', '--url', url, '-o', output)).toMatchObject({
      code: 0,
      err: '',
      out: expect.stringContaining('1 completed run, 1 idempotency record'),
    })
    expect(exported()).toMatchObject([
      { actor: { type: 'shows', key: 'abba/monday', counter: 'left' }, value: 9 },
      { actor: { type: 'shows', key: 'abba/monday' }, value: { state: { buyer: 'ann' } } },
    ])
  } finally {
    await app.leave()
  }
})

test('an export warns of unfinished runs, and so does its import', async () => {
  const Review = workflow({
    type: 'reviews',
    signals: { score: z.number() },
    run: ctx => ctx.receive('score'),
  })
  const server = createServer()
  const app = await joinApplication({ actors: [], runs: [Review], data: join(folder, 'data'), server })
  try {
    await app.transaction(tx => tx.run(Review, 'a', {}))
    const url = `${await listen(server)}/_synod`
    const warned = {
      code: 0,
      err: expect.stringMatching(/^warning: .*omits 1 unfinished run \(reviews\)/),
    }
    expect(await cluster('export', '--url', url, '-o', output)).toMatchObject(warned)
    expect(await cluster('import', output, '--url', url)).toMatchObject(warned)
  } finally {
    await app.leave()
  }
})
