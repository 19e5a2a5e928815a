/** Follows the library's tutorials and how-to guides like a reader: saves their files, and runs their commands in order. */

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { readLayout } from '../../cluster/src/config/stored-layout.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { main, root, until } from './cluster.fixture.ts'
import { libraryPaths, linkLibrary } from './library-link.fixture.ts'

/** Tests and compilers write their findings to the output. */
const run = (program: string, args: readonly string[], options: { cwd: string; env?: NodeJS.ProcessEnv }) =>
  promisify(execFile)(program, args, options).catch(error => {
    throw new Error(`${error.message}${error.stdout}`)
  })
const names = ['n1', 'n2', 'n3']
const folder = mkdtempSync(join(tmpdir(), 'synod-guide-'))
const env: NodeJS.ProcessEnv = { ...process.env, PATH: `${dirname(process.execPath)}:${process.env.PATH}` }
const servers = new Map<string, ChildProcess>()
const pages = [
  'tutorial/first-actor',
  'tutorial/three-processes',
  'how-to/transactions',
  'how-to/timers',
  'how-to/messages',
  'how-to/rate-limits',
  'reference/sagas',
  'how-to/workflows',
  'how-to/bulk-changes',
  'how-to/queries',
  'how-to/relations',
  'how-to/search',
  'how-to/rooms',
  'how-to/live-queries',
  'how-to/connect',
  'how-to/testing',
  'how-to/changing-code',
  'how-to/check-and-migrate',
]
/** These sections run in jest.test.ts, nextjs.test.ts, rename-field.test.ts and library/examples/workflows/patterns.test.ts. */
const testedElsewhere = [
  'Use Jest',
  'Next.js',
  'Rename a field without failed calls',
  'Common patterns',
  'Queues',
  'Repair a stuck message',
]
/** The code blocks that no test has used yet. Installation and bundling (`bash` blocks) have their own test files. */
const unused = new Set<Block>()
let isClusterRunning = false
let url: (name: string) => string

beforeAll(async () => {
  const base = await freeBasePort()
  url = name => `http://127.0.0.1:${base + Number(name.slice(1))}`
  for (const page of pages) {
    const markdown = readFileSync(join(root, 'docs', `${page}.md`), 'utf8')
    const ours = markdown.replace(/\b300(\d)\b/g, (_, digit) => `${base + Number(digit)}`)
    for (const section of ours.split('\n## ')) {
      const title = section.slice(0, section.indexOf('\n'))
      if (testedElsewhere.includes(title)) continue
      for (const [, language = '', text = ''] of section.matchAll(/```(ts|js|sh|diff)\n(.*?)```/gs)) {
        unused.add({ page, title, language, text })
      }
    }
  }
  install()
})
afterAll(async () => {
  if (isClusterRunning) await command('npx synod stop')
  await Promise.all([...servers.keys()].map(name => stop(name, 'SIGKILL')))
  rmSync(folder, { recursive: true })
})

/** The packages that the files of the guide import. */
function install(): void {
  linkLibrary(folder)
  symlinkSync(join(root, 'cluster', 'node_modules', 'zod'), join(folder, 'node_modules', 'zod'))
  const stemmer = join('node_modules', 'multilingual-stemmer')
  symlinkSync(join(root, 'library', stemmer), join(folder, stemmer))
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  const compilerOptions = {
    paths: Object.fromEntries(Object.entries(libraryPaths).map(([name, file]) => [name, [file]])),
    typeRoots: [join(root, 'node_modules', '@types')],
  }
  const config = { extends: join(root, 'tsconfig.json'), compilerOptions, include: ['*.ts'], exclude: [] }
  writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify(config))
}

interface Block {
  readonly page: string
  readonly title: string
  readonly language: string
  readonly text: string
}

/** Uses the remaining blocks of a page that match. The output of a command must equal the comment after it. */
async function follow(page: string, matches: (block: Block) => boolean = () => true): Promise<void> {
  const blocks = [...unused].filter(block => block.page === page && matches(block))
  expect(blocks, page).not.toEqual([])
  for (const block of blocks) {
    unused.delete(block)
    const { language, text } = block
    if (language === 'sh') for (const line of text.trim().split('\n')) await command(line)
    else if (language === 'diff') patch(text)
    else save(text)
  }
}

/** Inserts each added line after the context line above it, and deletes each removed line. */
function patch(diff: string): void {
  const file = join(folder, diff.slice('// '.length, diff.indexOf('\n')))
  for (const [, context = '', added] of diff.matchAll(/^ (.*\n)\+(.*\n)/gm)) {
    const source = readFileSync(file, 'utf8')
    expect(source).toContain(context)
    writeFileSync(file, source.replace(context, context + added))
  }
  for (const [, removed = ''] of diff.matchAll(/^-(.*\n)/gm)) {
    const source = readFileSync(file, 'utf8')
    expect(source).toContain(removed)
    writeFileSync(file, source.replace(removed, ''))
  }
}

/** Each file begins with its name. */
function save(text: string): void {
  const [, name] = /^\/\/ (\S+)\n/.exec(text) ?? []
  writeFileSync(join(folder, name ?? expect.unreachable(`without a name: ${text}`)), text)
}

async function command(line: string): Promise<void> {
  const [text = '', expected] = line.split(/ +# /)
  // From a clone, the default data folder is in the repository instead of the project.
  const data = /^npx synod (?!.*--url)/.test(text) ? ` --data ${join(folder, '.synod')}` : ''
  const ours = (text + data).replace('npx synod', `node ${main}`).replace(/^curl /, 'curl -s ')
  const { stdout } = await run('sh', ['-c', ours], { cwd: folder, env })
  if (/^npx synod (start|stop)/.test(text)) isClusterRunning = text.startsWith('npx synod start')
  if (expected !== undefined) expect(stdout.trim(), line).toBe(expected)
}

function launch(name: string, ...args: readonly string[]): void {
  const own = { ...env, PORT: new URL(url(name)).port }
  const child = spawn(process.execPath, args, {
    cwd: folder,
    env: own,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  servers.set(name, child)
}

const kill = (name: string) => command(`npx synod fault kill ${name}`)
const startCluster = () =>
  command(`npx synod start --app server.ts --faults --port ${new URL(url('n0')).port} --detach`)

async function stop(name: string, signal: NodeJS.Signals): Promise<void> {
  const server = servers.get(name)
  if (server === undefined || server.exitCode !== null || server.signalCode !== null) return
  const ended = new Promise(resolve => server.once('exit', resolve))
  server.kill(signal)
  await ended
}

async function restart(name: string): Promise<void> {
  await command(`npx synod fault restart ${name}`)
  await ready(name)
}

const get = async (name: string, path: string) => (await asOwner(url(name) + path)).text()
const isReady = (name: string) =>
  fetch(`${url(name)}/_synod/readyz`).then(
    ({ ok }) => ok,
    () => false,
  )
const ready = (...which: readonly string[]) =>
  until(`${which} take part`, async () => (await Promise.all(which.map(isReady))).every(Boolean))

test('one process calls an actor, and finds its state again', async () => {
  await follow('tutorial/first-actor')
})

test.each([
  'transactions',
  'timers',
  'messages',
  'rate-limits',
  'workflows',
  'bulk-changes',
  'queries',
  'relations',
  'search',
  'rooms',
  'testing',
])('the examples of how-to/%s run', name => follow(`how-to/${name}`))

test('the examples of reference/sagas run', () => follow('reference/sagas'))

test('three processes sell seats, and a subscription resumes on another process', async () => {
  await follow('tutorial/three-processes', ({ title }) => title === 'Write the server')
  await follow('how-to/live-queries')
  await follow('tutorial/three-processes', ({ title }) => title === 'Start the cluster')
  const page = spawn(process.execPath, ['page.ts'], { cwd: folder, env })
  servers.set('page', page)
  let shown = ''
  page.stdout.on('data', text => {
    shown += text
  })
  await until('the page shows its seat', async () => shown.endsWith('abba/a1,abba/a2 is current\n'))
  await kill('n1')
  await until('the page is current again', async () => /outdated\n.*a2 is current\n$/.test(shown))
  await stop('page', 'SIGKILL')
  await restart('n1')
})

test('the service tolerates a crash', async () => {
  await follow('tutorial/three-processes', ({ title }) => title === 'Kill the leader')
  await ready(...names)
})

test('a rolling restart deploys a change, and rolls it back', async () => {
  await follow('tutorial/three-processes', ({ title }) => title === 'Deploy a change, and roll it back')
})

test('a client connects with a token', async () => {
  await follow('how-to/connect', ({ title }) => title === 'Connect')
})

test('a new version takes over, one process after the other', async () => {
  await get('n1', '/add?user=bob')
  await follow('how-to/changing-code', ({ language }) => language === 'ts')
  await restart('n2')
  expect(await get('n2', '/add?user=bob')).toBe('200\n')
  expect(await get('n1', '/add?user=bob')).toContain('update its code')
  await restart('n3')
  await restart('n1')
  await follow('how-to/changing-code')
  await follow('how-to/check-and-migrate')
})

test('a lost disk is filled by the others, and a backup brings back everything', async () => {
  const data = join(folder, '.synod')
  await kill('n3')
  rmSync(join(data, 'n3'), { recursive: true })
  await restart('n3')
  await command('npx synod stop')
  cpSync(data, join(folder, 'backup'), { recursive: true })
  await startCluster()
  const before = await get('n1', '/add?user=cem')
  await command('npx synod stop')
  rmSync(data, { recursive: true })
  cpSync(join(folder, 'backup'), data, { recursive: true })
  await startCluster()
  expect(await get('n1', '/add?user=cem')).toBe(before)
})

test('a fourth process joins and leaves, and the cluster stops', async () => {
  await follow('tutorial/three-processes')
})

test('[AP116] one process with data grows to three, which then tolerate its failure', async () => {
  const guide = readFileSync(join(root, 'docs/how-to/deploy.md'), 'utf8')
  const [, json = ''] = /## Grow from one process\n.*?```json\n(.*?)```/s.exec(guide) ?? []
  const { members, later } = JSON.parse(
    json.replace(/10\.0\.0\.(\d):3000/g, (_, at) => new URL(url(`n${at}`)).host),
  )
  const useOptions = (name: string, lists: object) => {
    const data = name === 'n1' ? 'data/first' : `data/first-${name}`
    env.SYNOD_OPTIONS = JSON.stringify({ name, data, secret: 'the secret of this test', ...lists })
  }
  onTestFinished(() => void delete env.SYNOD_OPTIONS)
  useOptions('n1', { members: { ...members, ...later } })
  await expect(command('node server.ts')).rejects.toThrow(
    "members: { n1: 'host:port' }, and add the others with later: { n2: 'host:port', n3: 'host:port' }",
  )
  for (const name of names) {
    useOptions(name, { members, later })
    launch(name, 'server.ts')
  }
  await ready(...names)
  const groups = () => Object.values(readLayout(join(folder, 'data/first-n2'))?.present?.groups ?? {})
  await expect.poll(() => Math.min(...groups().map(({ members }) => members.length))).toBe(3)
  await stop('n1', 'SIGKILL')
  await expect.poll(() => get('n2', '/balance?user=ann')).toBe('200\n')
})

test('[AP115] of the node:cluster workers that start together, one joins, and the others are told to connect', async () => {
  const outcomes = (await runWithGuide('workers.fixture.mjs')).trim().split('\n').sort()
  expect(outcomes).toEqual(['100', ...Array(3).fill(expect.stringMatching(/in use by another.*connect\(/))])
})

test('every code block has been used, and all files compile', async () => {
  await follow('how-to/connect')
  expect([...unused]).toEqual([])
  await run(join(root, 'node_modules', '.bin', 'tsc'), ['--noEmit'], { cwd: folder })
})

/** Runs a program of `guide/` among the files of the guide. */
async function runWithGuide(name: string, ...args: readonly string[]): Promise<string> {
  cpSync(join(import.meta.dirname, 'guide', name), join(folder, name))
  return (await run(process.execPath, [name, ...args], { cwd: folder, env })).stdout
}

test('the failure paths of the examples release the seat and return the money', async () => {
  expect(await runWithGuide('failures.fixture.mjs', new URL(url('n7')).port)).toBe('passed\n')
})

test('[AP90, AP91] Vite reloads the application, also with a second copy of the package', async () => {
  symlinkSync(join(root, 'dashboard', 'node_modules', 'vite'), join(folder, 'node_modules', 'vite'))
  expect(await runWithGuide('reload.fixture.mjs', join(root, 'library', 'src'))).toBe('passed\n')
})

const example = (name: string) => join(root, 'library', 'examples', name)

test('the program in the README runs unchanged', async () => {
  const [, shown] = /```ts\n([\s\S]*?)```/.exec(readFileSync(join(root, 'README.md'), 'utf8')) ?? []
  expect(readFileSync(example('seats.ts'), 'utf8').replace(/^\/\*\*.*\*\/\n/, '')).toBe(shown)
  const sell = (user: string) => run(process.execPath, [example('seats.ts'), 'a1', user], { cwd: folder })
  expect((await sell('ann')).stdout).toBe('ann has seat a1\n')
  await expect(sell('bob')).rejects.toThrow('Error: ann has this seat')
})

test('the smallest example counts on after a crash', async () => {
  for (const count of ['1\n', '2\n']) {
    // The example counts every request, so it gets a port that no member of the service contacts.
    launch('n6', example('counter.ts'))
    await until(`it has counted to ${count}`, async () => (await get('n6', '/')) === count)
    await stop('n6', 'SIGKILL')
  }
})
