/** `npm run dev` in each template of `synod new-app`, and restarts by other supervisors. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { freeBasePort } from '../../../cluster/src/launcher/ports.fixture.ts'
import { linkLibrary } from '../library-link.fixture.ts'
import { installProject, projectEnv, runIn, writeFiles } from '../recipe.fixture.ts'

const place = mkdtempSync(join(tmpdir(), 'synod-dev-'))
afterAll(() => rmSync(place, { recursive: true }))

function launch(cwd: string, [program = '', ...args]: readonly string[], env: object = {}) {
  const child: ChildProcess = spawn(program, args, {
    cwd,
    env: { ...projectEnv, PATH: `${dirname(process.execPath)}:${process.env.PATH}`, ...env },
    stdio: ['pipe', 'pipe', 'pipe', 'ipc'],
    detached: true,
  })
  const closed = once(child, 'close')
  onTestFinished(async () => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-(child.pid as number), 'SIGKILL')
    await closed
  })
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', text => (output += text))
  return { child, closed, output: () => output }
}

describe('templates', () => {
  const tools = join(place, 'tools')
  beforeAll(async () => {
    writeFiles(tools, { 'package.json': '{}' })
    await installProject(tools, [])
  })

  /** The templates have no route in common, so each gets this actor, which it calls at every start. */
  const probe = (release: string): string => `
    import { actor } from 'synod'
    export const Probe = actor({
      type: 'probes',
      state: () => ({ seen: [] as string[] }),
      on: { visit: probe => (probe.seen = [...new Set([...probe.seen, '${release}'])]).join() },
    })`

  test.each(['', 'agent', 'auction', 'billing', 'chat', 'conduit', 'delivery'])(
    'after an edit, npm run dev serves the old data with the new code (example: %j)',
    async example => {
      const project = join(place, example || 'default')
      const options = example === '' ? [] : ['--example', example]
      await runIn(tools, 'npx', '--no-install', 'synod', 'new-app', project, ...options)
      await runIn(project, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund')
      writeFiles(project, {
        'probe.ts': probe('old'),
        'server.ts': `import { Probe } from './probe.ts'
          ${readFileSync(join(project, 'server.ts'), 'utf8')}
          console.log('seen:', await app.transaction(tx => tx.get(Probe, 'a').visit()))`,
      })
      const port = await freeBasePort()
      const { output } = launch(project, ['npm', 'run', 'dev'], { PORT: String(port), HOST: '127.0.0.1' })
      await expect.poll(output).toContain('seen: old\n')
      await (await fetch(`http://127.0.0.1:${port}/`)).text()

      writeFileSync(join(project, 'probe.ts'), probe('new'))
      await expect.poll(output).toContain('seen: old,new\n')
      expect((await fetch(`http://127.0.0.1:${port}/`)).status).toBeLessThan(500)
      expect(output().match(/Restarting/g), output()).toHaveLength(1)
      expect(output()).not.toMatch(/Failed running|SYNOD_/)
    },
  )
})

/** It starts a job that ends with the first message, so its shutdown lasts until then. */
const slowToLeave = `
  import { once } from 'node:events'
  import { actor, job, join } from 'synod'
  const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: { add: counter => ++counter.count } })
  const Slow = job({ type: 'slow', run: async () => void (console.log('running'), await once(process, 'message')) })
  console.log('joining')
  const app = await join({ actors: [Counter], runs: [Slow], data: 'data', deadlineMs: 60_000, drainMs: 120_000 })
  process.once('SIGTERM', () => app.leave().then(() => process.exit()))
  const count = await app.get(Counter, 'starts').add()
  console.log('start', count)
  if (count === 1) await app.start(Slow)`

test.each([
  ['finishes', (child: ChildProcess) => child.send('finish')],
  ['is killed', (child: ChildProcess) => child.kill('SIGKILL')],
])('[AP115] a successor waits for a process that is leaving, until it %s', async (_, end) => {
  const project = mkdtempSync(join(place, 'restart-'))
  const notice = join(project, 'data/node.leaving')
  linkLibrary(project)
  writeFiles(project, { 'server.mjs': slowToLeave })
  const old = launch(project, [process.execPath, 'server.mjs'])
  await expect.poll(old.output).toContain('running')
  old.child.kill('SIGTERM')
  await expect.poll(() => existsSync(notice)).toBe(true)

  const next = launch(project, [process.execPath, 'server.mjs'])
  await expect.poll(next.output).toContain('joining')
  // This outlasts the first attempt to lock the folder.
  await new Promise(resolve => setTimeout(resolve, 2_000))
  expect(next.output()).toBe('joining\n')
  end(old.child)
  await expect.poll(next.output).toContain('start 2\n')
  expect(existsSync(notice)).toBe(false)
})
