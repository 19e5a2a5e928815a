/** An application of three real processes. They are killed in turn, and then get new code, while all of them work. */

import { type ChildProcess, execFile, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { applicationFlags } from '../build/programs.ts'
import type { Report, Start } from './application/member.ts'

type Changed = Extract<Report, { type: 'changed' }>

const folder = mkdtempSync(join(tmpdir(), 'synod-application-'))
const running = new Map<string, ChildProcess>()
/** Processes that ended by themselves. */
const failures: string[] = []
const quiet = new Set<string>()
afterAll(() => {
  for (const process of running.values()) process.kill('SIGKILL')
  rmSync(folder, { recursive: true })
})

let secret = 'a secret of the test'
const base = await freeBasePort()
const names = ['n1', 'n2', 'n3']
const addressOf = (name: string) => `127.0.0.1:${base + Number(name.slice(1)) - 1}`
const members = Object.fromEntries(names.map(name => [name, addressOf(name)]))
const signed = new Map<string, string[]>()
/** Of each process: the changes that it told, over all of its lives. */
const told = new Map<string, Changed[]>([...names, 'n4'].map(name => [name, []]))

async function start(name: string, { isNext = false, acceptedSecret = '' } = {}): Promise<void> {
  const options: Start = {
    name,
    members,
    address: addressOf(name),
    data: join(folder, name),
    secret,
    acceptedSecret,
    isNext,
    after: told.get(name)?.at(-1)?.point,
  }
  const child = fork(join(import.meta.dirname, 'application', 'member.ts'), [JSON.stringify(options)], {
    execArgv: [...applicationFlags],
  })
  running.set(name, child)
  child.once('exit', code => {
    if (running.get(name) === child) failures.push(`${name} ended with ${code}`)
  })
  await new Promise<void>((resolve, reject) => {
    child.once('exit', () => reject(new Error(`${name} ended before it was ready`)))
    child.on('message', (report: Report) => {
      if (report.type === 'ready') resolve()
      else if (report.type === 'quiet') quiet.add(name)
      else if (report.type === 'changed') told.get(name)?.push(report)
      else signed.set(report.sheet, [...(signed.get(report.sheet) ?? []), report.by])
    })
  })
}

async function end(name: string, how: (child: ChildProcess) => unknown): Promise<void> {
  const child = running.get(name)
  if (child === undefined) return
  running.delete(name)
  quiet.delete(name)
  how(child)
  await once(child, 'exit')
}
const kill = (name: string) => end(name, child => child.kill('SIGKILL'))
const leave = (name: string) => end(name, child => child.send('leave'))

/** First it signs no more, so that its last calls still find a majority. */
async function rest(names: readonly string[]): Promise<void> {
  for (const name of names) running.get(name)?.send('rest')
  await expect.poll(() => names.every(name => quiet.has(name))).toBe(true)
  expect(failures).toEqual([])
}

async function replicasAreEqual(at = 'n1'): Promise<void> {
  const secretFile = join(folder, 'secret')
  writeFileSync(secretFile, secret)
  const program = join(import.meta.dirname, '../../cli/src/main.ts')
  const args = [program, 'verify', '--url', `http://${addressOf(at)}/_synod`, '--secret-file', secretFile]
  const { stdout } = await promisify(execFile)(process.execPath, args)
  expect(stdout).toContain('replicas')
}

const count = () => [...signed.values()].reduce((sum, list) => sum + list.length, 0)
const signedBy = (name: string) => [...signed.values()].flat().filter(by => by.startsWith(`${name}.`)).length
const moreThan = async (before: number) => {
  await expect.poll(() => failures.length > 0 || count() > before + 50).toBe(true)
  expect(failures).toEqual([])
}

test('[AP1, AP13, AP30] every signature is there once, and each process tells the same changes', async () => {
  await Promise.all(names.map(name => start(name)))
  for (const name of names) {
    await moreThan(count())
    await kill(name)
    await moreThan(count())
    await start(name)
  }
  await callIsRecorded()
  for (const name of names) {
    await moreThan(count())
    await rest([name])
    await leave(name)
    await start(name, { isNext: true })
  }
  await moreThan(count())
  await rest(names)
  await replicasAreEqual()
  await Promise.all(names.map(leave))

  everySignatureIsThereOnce()
  for (const name of names) noGaps(name)
})

test('[ND40] three rolling deployments rotate the secret, while all sign', async () => {
  const [old, next] = [secret, 'the next secret of the test']
  const statusWith = (key: string) =>
    fetch(`http://${members.n1}/_synod/admin/status`, {
      headers: { authorization: `Bearer ${adminToken(key)}` },
    })
  await Promise.all(names.map(name => start(name)))
  await statusWith(old)
  for (const [step, sent, acceptedSecret] of [
    [1, old, next],
    [2, next, old],
    [3, next, ''],
  ] as const) {
    secret = sent
    for (const name of names) {
      await kill(name)
      await moreThan(count())
      await start(name, { acceptedSecret })
    }
    expect(await (await statusWith(next)).json()).toMatchObject({ secret: { step, problems: [] } })
    expect((await statusWith(old)).status).toBe(step === 3 ? 401 : 200)
  }
  await rest(names)
  await replicasAreEqual()
  await Promise.all(names.map(leave))
  everySignatureIsThereOnce()
})

test('[AP27] [AP28] a fourth process joins, and the first one leaves for good, while all sign', async () => {
  await Promise.all(names.map(name => start(name)))
  await start('n4')
  await expect.poll(() => signedBy('n4')).toBeGreaterThan(0)
  await end('n1', child => child.send('leaveForGood'))
  await moreThan(count())
  const left = ['n2', 'n3', 'n4']
  await rest(left)
  await replicasAreEqual('n4')
  await Promise.all(left.map(leave))
  everySignatureIsThereOnce()
})

function everySignatureIsThereOnce(): void {
  const all = [...told.values()].flat()
  const sheets = all.flatMap(change => change.names)
  for (const sheet of sheets) expect(new Set(sheet).size).toBe(sheet.length)
  const seen = new Set(sheets.flat())
  expect([...signed.values()].flat().filter(by => !seen.has(by))).toEqual([])
}

async function callIsRecorded(): Promise<void> {
  const url = `http://${members.n1}/_synod/admin/requests?about=sheets/a&order=newest&limit=1`
  const headers = { authorization: `Bearer ${adminToken(secret)}` }
  const recorded = async () => (await fetch(url, { headers })).json()
  const call = { route: 'sheets.sign', path: 'sheets/a', outcome: 'ok', transaction: expect.any(String) }
  await expect.poll(recorded).toMatchObject({ requests: [call] })
}

/** Between the first and the last change that a process told, it told all that any other process did, in order. */
function noGaps(name: string): void {
  const own = (told.get(name) ?? []).filter(change => !change.isSnapshot)
  const points = own.map(({ point }) => point)
  expect(points).toEqual([...new Set(points)].sort((one, other) => one - other))
  const [first = 0, last = 0] = [points[0], points.at(-1)]
  const seen = new Set(points)
  const others = names.flatMap(other => told.get(other) ?? []).filter(change => !change.isSnapshot)
  const missed = others.filter(({ point }) => point > first && point < last && !seen.has(point))
  expect(missed.map(({ point }) => point)).toEqual([])
}
