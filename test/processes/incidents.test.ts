/** Nodes without a launcher, connected through TCP relays: no process is told about a fault. */
import { type ChildProcess, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline, Transform } from 'node:stream'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import type { IncidentsView } from '../../dashboard/server/incidents/incidents.view.ts'
import { asOwner } from '../as-owner.fixture.ts'

const program = join(import.meta.dirname, '../../cli/src/main.ts')

function run(cwd: string, ...args: string[]): ChildProcess {
  const child = spawn(process.execPath, [program, ...args], { cwd, stdio: 'ignore' })
  const exited = once(child, 'exit')
  onTestFinished(async () => {
    child.kill()
    await exited
  })
  return child
}

/** Returns its address. A connection that has lost data stays silent. */
async function relay(port: number, isCut: () => boolean): Promise<string> {
  const server = createServer(socket => {
    let isSilent = false
    const filter = () =>
      new Transform({
        transform(chunk, _, done) {
          isSilent ||= isCut()
          done(null, isSilent ? undefined : chunk)
        },
      })
    pipeline(socket, filter(), connect(port, '127.0.0.1'), filter(), socket, () => socket.destroy())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => void server.close())
  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

test('a real partition and a killed node are reported as far as the records explain them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-incidents-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(join(folder, 'secret'), randomBytes(32).toString('hex'), { mode: 0o600 })
  const base = await freeBasePort()
  let isCut = false
  const members: Record<string, string> = {}
  for (const index of [1, 2, 3]) members[`n${index}`] = await relay(base + index, () => isCut)
  const start = (index: number) => {
    const node = `n${index}`
    const config = {
      cluster: 'test',
      node,
      members,
      listen: `127.0.0.1:${base + index}`,
      data: node,
      secretFile: 'secret',
    }
    writeFileSync(join(folder, `${node}.yaml`), JSON.stringify(config))
    return run(folder, 'node', '--config', `${node}.yaml`)
  }
  const nodes = [1, 2, 3].map(start)
  await expect.poll(async () => (await fetch(`http://127.0.0.1:${base + 1}/readyz`)).status).toBe(200)
  run(
    folder,
    'dashboard',
    '--nodes',
    String(members.n1),
    '--secret-file',
    'secret',
    '--port',
    String(base),
    '--data',
    'dashboard',
  )
  const view = async () => {
    const response = await asOwner(`http://127.0.0.1:${base}/api/views/incidents`)
    if (!response.ok) throw new Error(await response.text())
    return (await response.json()) as IncidentsView
  }
  const latest = async () => (await view()).selected
  const causes = async () => (await latest())?.causes.map(({ text }) => text).join('\n')
  await expect.poll(view).not.toHaveProperty('warning')

  // The dashboard is cut off too, so it learns of the outage only afterwards.
  isCut = true
  for (const index of [1, 2, 3]) {
    const metrics = async () => (await asOwner(`http://127.0.0.1:${base + index}/metrics`)).text()
    await expect.poll(async () => (await metrics()).match(/^synod_link_up\{.*\} 0$/gm)).toHaveLength(2)
  }
  // An idle node closes a silent connection after 5 s, and the link counts as broken 3 s later.
  const brokenAt = Date.now() + 15_000
  await expect.poll(Date.now).toBeGreaterThan(brokenAt)
  expect(await latest()).toBeUndefined()
  isCut = false
  await expect.poll(latest).toMatchObject({ isOutage: true, isOngoing: false })
  await expect.poll(causes).toContain('n1 and n2 lost contact while both were running')
  await expect.poll(causes).not.toContain('unknown')

  nodes[2]?.kill('SIGKILL')
  await expect.poll(causes).toContain('n3 was unreachable: reason unknown')
  start(3)
  await expect.poll(causes).toContain('n3 exited unexpectedly')
  await expect.poll(latest).toMatchObject({ isOngoing: false })
})
