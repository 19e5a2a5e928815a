import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { applicationFlags } from '../build/programs.ts'

test('the guide renames an indexed field under load, through rollbacks, without a failed call or a warning', async ({
  onTestFinished,
}) => {
  const folder = mkdtempSync(join(tmpdir(), 'synod-rename-'))
  const base = await freeBasePort()
  const members = { n1: `127.0.0.1:${base + 1}`, n2: `127.0.0.1:${base + 2}`, n3: `127.0.0.1:${base + 3}` }
  type Name = keyof typeof members
  const names = Object.keys(members) as Name[]
  const children = new Map<Name, ChildProcess>()
  /** The members that the load balancer uses, with their open requests. */
  const serving = new Map<Name, Set<Promise<unknown>>>()
  let log = ''
  onTestFinished(() => {
    for (const child of children.values()) child.kill('SIGKILL')
    rmSync(folder, { recursive: true, maxRetries: 5 })
  })

  async function start(name: Name, release: number) {
    const settings = {
      release,
      name,
      members,
      data: join(folder, name),
      secret: 'a secret for this test only',
    }
    const child = fork(
      join(import.meta.dirname, 'application/renaming-member.ts'),
      [JSON.stringify(settings)],
      {
        execArgv: [...applicationFlags],
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
      },
    )
    child.stderr?.on('data', text => {
      log += text
    })
    children.set(name, child)
    expect(await Promise.race([once(child, 'message'), once(child, 'exit')]), log).toContain('ready')
    serving.set(name, new Set())
  }

  async function deploy(release: number) {
    for (const name of names) {
      const open = serving.get(name) ?? []
      serving.delete(name)
      await Promise.allSettled(open)
      const child = children.get(name) as ChildProcess
      child.send('leave')
      await once(child, 'exit')
      await start(name, release)
    }
  }

  let requests = 0
  function send(path: string): Promise<unknown> {
    const [name, open] = [...serving][requests++ % serving.size] ?? expect.unreachable()
    const sent = fetch(`http://${members[name]}/${path}`, { headers: { connection: 'close' } }).then(
      async response => {
        const body = await response.json()
        expect(response.status, String(body)).toBe(200)
        return body
      },
    )
    open.add(sent)
    return sent.finally(() => open.delete(sent))
  }

  await Promise.all(names.map(name => start(name, 0)))
  const idle = Array.from({ length: 150 }, (_, at) => `idle${at}`)
  await Promise.all(idle.map(key => send(`rename/${key}/name-${key}`)))
  let isOver = false
  const load = Promise.all(
    ['ann', 'bob'].map(async key => {
      for (let round = 0; !isOver; round++) {
        await send(`rename/${key}/${key}${round}`)
        expect(await send(`lookUp/${key}/${key}${round}`)).toEqual([`${key}${round}`, key])
        const other = idle[round % idle.length]
        expect(await send(`lookUp/${other}/name-${other}`)).toEqual([`name-${other}`, other])
      }
    }),
  )
  const deployments = async () => {
    for (const release of [1, 0, 1, 2, 1, 2]) await deploy(release)
    await send('copy')
    for (const release of [3, 2, 3]) await deploy(release)
    isOver = true
  }
  await Promise.all([load, deployments()])
  for (const key of idle) expect(await send(`lookUp/${key}/name-${key}`)).toEqual([`name-${key}`, key])
  expect(log).not.toMatch(/SYNOD_IN/)
})
