/** `start --app`: what the program gets, the errors of a start, and the end of its processes. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { readRunning } from '../../cluster/src/launcher/running.ts'
import { main, processesWith } from './cluster.fixture.ts'
import { Project, type Source } from './launched-app.fixture.ts'

test('three members serve at one address, and a start without --app runs the same program on the same data', async () => {
  const project = await Project.create()
  const service = `http://127.0.0.1:${project.port + 4}`
  const started = JSON.parse((await project.start('--app', 'server.mjs')).stdout)
  expect(started).toMatchObject({ service, shop: null, data: project.data })
  expect(started.nodes.map(({ url }: { url: string }) => url)).toEqual(
    [1, 2, 3].map(index => `http://127.0.0.1:${project.port + index}/_synod`),
  )
  expect(await project.visit()).toMatchObject({ count: 1, service })
  expect((await project.cli('app', 'get', 'counters', 'visits')).stdout).toContain('"count": 1')
  expect((await project.cli('verify')).code).toBe(0)
  expect((await project.cli('load', '--seconds', '1')).stderr).toContain('runs an application')
  expect((await project.cli('order', 'demo')).stderr).toContain('runs an application')
  await project.cli('stop')

  const again = await project.start('--service-port', String(project.port + 7))
  expect(again.stderr).toContain(`running the application of the last start: ${project.file}`)
  expect(await project.visit()).toMatchObject({ count: 2, service: `http://127.0.0.1:${project.port + 7}` })
  expect(existsSync(join(project.folder, 'data'))).toBe(false)
})

test("the command of a clone keeps an application's data in the current folder", async () => {
  const project = await Project.create()
  rmdirSync(project.data)
  const { stdout } = await project.start('--app', 'server.mjs', '--nodes', '1')
  expect(JSON.parse(stdout).data).toBe(project.data)
})

test('the data of the shop is not given to an application', async () => {
  const project = await Project.create()
  expect((await project.start('--nodes', '1')).code).toBe(0)
  await project.cli('stop')
  const { code, stderr } = await project.start('--app', 'server.mjs')
  expect([code, stderr]).toEqual([2, expect.stringContaining('was created without --app')])
  await project.run('--fresh', '--nodes', '1')
  expect(await project.visit()).toMatchObject({ count: 1 })
})

const mistakes: [string, Source, RegExp][] = [
  [
    'ignores its settings',
    { options: 'server' },
    /without the launcher's settings.*optionsFromEnvironment\(\)/,
  ],
  [
    'overrides a setting',
    { options: "server, ...optionsFromEnvironment(), data: 'data'" },
    /overrides data of/,
  ],
  ['has no server', { options: '...optionsFromEnvironment()' }, /calls join without a server/],
  [
    'listens on another port',
    { listen: "server.listen(0, '127.0.0.1')" },
    /listens on port \d+, not \d+; use: .*PORT/,
  ],
  [
    'throws',
    { first: "throw new Error('no API key')" },
    /did not start \(died of exit code 1\):[\s\S]*no API key/,
  ],
  [
    'throws several lines after join',
    { last: "throw new Error('bad settings:\\nno API key')" },
    /did not start \(died of exit code 1: bad settings: …\):[\s\S]*\nno API key/,
  ],
  ['exits', { first: 'process.exit(0)' }, /exit code 0\)\s+The program must call join/],
]
test.for(mistakes)(
  'a program that %s fails the start, and leaves nothing behind',
  async ([, source, error]) => {
    const project = await Project.create(source)
    const { code, stderr } = await project.start('--app', 'server.mjs')
    expect(stderr).toMatch(error)
    expect(code).toBe(1)
    expect(existsSync(join(project.folder, 'data'))).toBe(false)
    expect(processesWith(project.folder)).toEqual([])
  },
)

test('a program that never joins, or never listens, fails the start', async () => {
  const idle = await Project.create({ first: 'await new Promise(() => setInterval(() => {}, 1000))' })
  const deaf = await Project.create({ listen: '' })
  const results = await Promise.all([idle, deaf].map(one => one.start('--app', 'server.mjs', '--nodes', '1')))
  expect(results.map(({ stderr }) => stderr)).toEqual([
    expect.stringContaining('the program has not called join within'),
    expect.stringContaining('the server that was passed to join does not listen'),
  ])
})

test('the output is prefixed, the threads and children of the program work, and Ctrl-C stops everything', async () => {
  const project = await Project.create({
    first:
      "import { fork } from 'node:child_process'\nimport { Worker } from 'node:worker_threads'\nprocess.send?.({ type: 'refused' })",
    last: `for (const helper of [fork('helper.mjs', ['child']), new Worker('./helper.mjs', { argv: ['thread'], execArgv: process.execArgv })])
      helper.on('message', console.error)`,
  })
  // Each helper has a cluster of its own, although it inherits the launcher's variables.
  writeFileSync(
    join(project.folder, 'helper.mjs'),
    `import { parentPort } from 'node:worker_threads'
    import { join } from '${new URL('../../library/src/index.ts', import.meta.url)}'
    await join({ actors: [], data: process.argv[2] })
    parentPort ? parentPort.postMessage('the thread works') : process.send('the child works')`,
  )
  const flags = ['--app', 'server.mjs', '--nodes', '1', '--no-dashboard', '--port', String(project.port)]
  const launcher = spawn(process.execPath, [main, 'start', ...flags], { cwd: project.folder })
  onTestFinished(() => void launcher.kill('SIGKILL'))
  let printed = ''
  launcher.stdout.on('data', text => {
    printed += text
  })
  for (const line of ['n1 | started v1', 'n1 | the child works', 'n1 | the thread works', 'is ready'])
    await expect.poll(() => printed).toContain(line)
  expect(project.output('n1')).toContain('the child works')
  launcher.kill('SIGINT')
  expect(await once(launcher, 'exit')).toEqual([0, null])
  await expect.poll(() => processesWith(project.folder)).toEqual([])
})

test('the launcher does not buffer output without limit while nothing reads it', async () => {
  const project = await Project.create({
    last: "for (let at = 0; at < 8000; at++) console.log('x'.repeat(1000))\nconsole.log('printed all')",
  })
  const flags = ['--app', 'server.mjs', '--nodes', '1', '--no-dashboard', '--port', String(project.port)]
  const launcher = spawn(process.execPath, [main, 'start', ...flags], { cwd: project.folder })
  onTestFinished(() => void launcher.kill('SIGKILL'))
  await expect.poll(() => project.output('n1').endsWith('printed all\n')).toBe(true)
  let printed = ''
  launcher.stdout.on('data', text => {
    printed += text
  })
  await expect.poll(() => /\d+ lines were not printed/.test(printed)).toBe(true)
  expect(printed.length).toBeLessThan(4_000_000)
})

test('no process outlives a killed launcher, not even one that is paused, loops, or was spawned by the program', async () => {
  const project = await Project.create({
    first: "import { spawn } from 'node:child_process'",
    last: "spawn(process.execPath, ['-e', 'setInterval(() => {}, 1000)', process.cwd()], { stdio: 'inherit' })",
  })
  await project.run('--faults')
  await project.cli('fault', 'pause', 'n1')
  await fetch(`http://127.0.0.1:${project.port + 2}/loop`)
  await expect.poll(() => project.output('n2')).toContain('looping')
  // The launcher, the members and their children.
  expect(processesWith(project.folder)).toHaveLength(7)
  process.kill(readRunning(project.data)?.launcher.pid as number, 'SIGKILL')
  await expect.poll(() => processesWith(project.folder)).toEqual([])
})
