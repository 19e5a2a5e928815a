/** Library members on small file systems, which another program or the other members fill. */
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import { mountSmallDisk } from '../operators/small-disk.ts'
import type { Command } from './application/small-disk.ts'
import { main } from './cluster.fixture.ts'

const program = join(import.meta.dirname, 'application', 'small-disk.ts')
const eventually = (read: () => unknown) => expect.poll(read, { timeout: 60_000, interval: 250 })

async function diskOf(mb: number) {
  const folder = mkdtempSync(join(tmpdir(), 'synod-disk-'))
  const { enter, destroy } = await mountSmallDisk(folder, mb * 2 ** 20)
  onTestFinished(() => {
    destroy()
    rmSync(folder, { recursive: true })
  })
  const [command = '', ...prefix] = enter
  const shell = (script: string): string =>
    spawnSync(command, [...prefix, 'sh', '-c', `cd "$0" && ${script}`, folder], { encoding: 'utf8' }).stdout
  const start = (options: object = { port: 0 }) => {
    const settings = JSON.stringify({
      data: join(folder, 'data'),
      secret: 'a secret for local tests only',
      ...options,
    })
    const child = spawn(command, [...prefix, process.execPath, program, settings], {
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    })
    const exited = once(child, 'exit').then(() => [{ error: 'the process has ended' }])
    const kill = async (): Promise<void> => {
      child.kill('SIGKILL')
      await exited
    }
    onTestFinished(kill)
    /** Resolves to the result, or to the text of the error. */
    const run = async (message: Command): Promise<unknown> => {
      if (child.connected) child.send(message)
      const [{ result, error }] = await Promise.race([once(child, 'message'), exited])
      return error ?? result
    }
    return { run, kill }
  }
  return {
    shell,
    start,
    fill: () => shell('cat /dev/zero >> other'),
    log: () => shell('cat data/node.log'),
    freeMb: () => Number(shell('df -m --output=avail . | tail -1')),
    sizeMb: (path: string) => Number.parseInt(shell(`du -sm data/${path}`), 10),
  }
}

const newData: Command = { type: 'fill', key: 'new', mb: 1 }

test('[ST60, DF61] a killed node starts with no free space, serves reads, deletes, and accepts writes again', async () => {
  const disk = await diskOf(1_500)
  let member = disk.start()
  expect(await member.run({ type: 'fill', key: 'kept', mb: 1 })).toBe(true)
  expect(await member.run({ type: 'fill', key: 'old', mb: 200 })).toBe(true)
  for (const key of ['old/1998', 'old/1999']) {
    await member.kill()
    disk.fill()
    expect(disk.freeMb()).toBe(0)
    member = disk.start()
    expect(await member.run({ type: 'length', key })).toBe(100_000)
    expect(await member.run(newData)).toMatch(/insufficient storage/)
    expect(await member.run({ type: 'remove', key })).toBeUndefined()
  }
  expect(await member.run({ type: 'erase', key: 'old/' })).toEqual({ rows: 1_998 })
  await eventually(() => disk.sizeMb('state')).toBeLessThan(20)
  await eventually(() => member.run(newData)).toBe(true)
  expect(await member.run({ type: 'count', key: 'kept/' })).toBe(10)
})

test('[ST63] recordings do not grow on a nearly full disk', async () => {
  const disk = await diskOf(60)
  expect(await disk.start().run({ type: 'length', key: 'a' })).toBe(0)
  expect(disk.sizeMb('detail.rec')).toBe(0)
})

test('[ST61, DF60] a disk that is filled again and again under load does not end the application', async () => {
  const disk = await diskOf(600)
  let member = disk.start()
  expect(await member.run({ type: 'fill', key: 'kept', mb: 20 })).toBe(true)
  const load = member.run({ type: 'fill', key: 'load', mb: 600 })
  await eventually(() => disk.sizeMb('state')).toBeGreaterThan(30)
  disk.fill()
  disk.shell('truncate -s 0 data/ballast data/*.rec; for i in $(seq 1000); do cat /dev/zero >> other; done')
  disk.shell('rm other')
  expect(await load).toMatch(/insufficient storage|unknown/i)
  expect(await member.run({ type: 'erase', key: 'load/' })).toHaveProperty('rows')
  await eventually(() => member.run(newData)).toBe(true)
  await member.kill()
  member = disk.start()
  expect(await member.run({ type: 'count', key: 'kept/' })).toBe(200)
})

test('[FU31, RP63] a member with a smaller disk pauses, and returns after a deletion', async () => {
  const [large, other, small] = await Promise.all([diskOf(2_000), diskOf(2_000), diskOf(230)])
  const port = await freeBasePort()
  const members = Object.fromEntries([1, 2, 3].map(at => [`n${at}`, `127.0.0.1:${port + at}`]))
  const options = (at: number) => ({ name: `n${at}`, port: port + at, members })
  const [n1, , n3] = [large.start(options(1)), other.start(options(2)), small.start(options(3))]
  expect(await n1.run({ type: 'fill', key: 'old', mb: 240 })).toBe(true)
  expect(await n1.run({ type: 'fill', key: 'kept', mb: 1 })).toBe(true)
  await eventually(small.log).toMatch(/log replay/)
  expect(small.log()).not.toMatch(/suspended/)
  expect(small.freeMb()).toBeGreaterThan(0)
  expect(await n1.run({ type: 'erase', key: 'old/' })).toEqual({ rows: 2_400 })
  await eventually(() => small.sizeMb('state')).toBeLessThan(30)
  await eventually(small.log).toMatch(/rebuilt/)
  expect(await n3.run({ type: 'count', key: 'kept/' })).toBe(10)
})

test('an import waits while the disk is full, and then finishes', async () => {
  const disk = await diskOf(600)
  const port = await freeBasePort()
  const member = disk.start({ port })
  expect(await member.run(newData)).toBe(true)
  disk.shell(`fallocate -l ${disk.freeMb() - 30}M other`)
  await eventually(() =>
    member.run({ type: 'fill', key: crypto.randomUUID(), mb: 0.1 }).then(String),
  ).toMatch(/insufficient storage/)
  const token = adminToken('a secret for local tests only')
  const child = spawn(process.execPath, [
    main,
    'import',
    '-',
    '--type',
    'texts',
    '--url',
    `${port}/_synod`,
    '--token',
    token,
  ])
  onTestFinished(() => void child.kill('SIGKILL'))
  const exited = once(child, 'exit')
  let stderr = ''
  child.stderr.on('data', text => (stderr += text))
  child.stdin.end('id,text\nimported,abc')
  await eventually(() => stderr).toMatch(/waiting: .*(storage|disk)/)
  disk.shell('rm other')
  expect(await exited).toEqual([0, null])
  expect(await member.run({ type: 'length', key: 'imported' })).toBe(3)
})
