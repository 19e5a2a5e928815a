/** The simulation runner, as CI and `pnpm sim` use it. */
import { spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { readBlocks } from '@synod/runtime/host'
import { afterAll, describe, expect, it } from 'vitest'
import { runBatch } from '../simulation/runner/batch.ts'
import type { Outcome } from '../simulation/runner/one-seed.ts'
import type { Processes } from '../simulation/runner/pool.ts'
import { replay } from '../simulation/runner/replay.ts'
import { ledger } from '../simulation/suites/ledger.ts'
import { typed } from './newcomer.fixture.ts'

const runner = join(import.meta.dirname, '..', 'simulation', 'run.ts')
const folder = mkdtempSync(join(tmpdir(), 'synod-simulation-'))
afterAll(() => rmSync(folder, { recursive: true }))

function run(...args: string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [runner, ...args], { encoding: 'utf8' })
  return { status, lines: stdout.trimEnd().split('\n'), stderr }
}

describe('the simulation runner', () => {
  it('runs a batch of seeds in parallel, then the planted bugs, and counts them in its last line', () => {
    const { status, lines } = run('--suite', 'ledger', '--seeds', '20', '--jobs', '2')
    expect(lines).toEqual([
      expect.stringMatching(/^ledger: 20 passed, 0 failed \(seeds 1 to 20, [\d.]+ s\)$/),
      `  ${ledger.about}`,
      'ledger: 1 of 1 planted bugs caught',
      '21 passed, 0 failed',
    ])
    expect(status).toBe(0)
  })

  it('lists events and settings with --details', () => {
    const { status, lines } = run('--suite', 'ledger', '--seeds', '20', '--jobs', '2', '--details')
    expect(lines.at(-1)).toBe('21 passed, 0 failed')
    expect(lines.some(line => line.includes('  ackBeforeCommit: caught by seed'))).toBe(true)
    expect(lines.some(line => /drawn: size 1 \d+ · size 3 \d+ · size 5 \d+/.test(line))).toBe(true)
    expect(lines).toContain('  same seed, same trace: 1 seeds, each in two fresh processes')
    expect(status).toBe(0)
  })

  it('shows a failure in a smaller history, with the command that replays it', async () => {
    const { status, lines } = run('--suite', 'ledger', '--seeds', '30', '--planted', 'ackBeforeCommit')
    expect(status).toBe(1)
    expect(lines.some(line => /^FAILED ledger, seed \d+, commit \w+/.test(line))).toBe(true)
    const drawn = lines.find(line => line.startsWith('  drawn: {')) ?? ''
    // A single kind of crash is enough for this bug.
    expect(JSON.parse(drawn.slice('  drawn: '.length)).mix.faults).toHaveLength(1)
    const replay = lines.find(line => line.startsWith('  replay: ')) ?? ''
    expect(replay).toMatch(/pnpm sim --suite ledger --seed \d+ --planted ackBeforeCommit --without /)
    expect(lines.find(line => line.startsWith('  record: '))).toMatch(/--record ledger-\d+\.rec$/)
    const again = await typed(replay.slice('  replay: '.length))
    expect({ code: again.code, last: again.out.trimEnd().split('\n').at(-1) }).toEqual({
      code: 1,
      last: '0 passed, 1 failed',
    })
  })

  it('writes every event, message and commit of one seed', () => {
    const file = join(folder, 'trace.jsonl')
    const { status, lines } = run('--suite', 'paxos', '--seed', '7', '--trace', file)
    expect(lines.at(-1)).toBe('1 passed, 0 failed')
    expect(status).toBe(0)
    const written = readFileSync(file, 'utf8')
      .trimEnd()
      .split('\n')
      .map(line => JSON.parse(line) as { kind: string; event?: string })
    const kinds = new Set(written.map(({ kind }) => kind))
    for (const kind of ['boot', 'send', 'deliver', 'event', 'commit', 'answer']) expect(kinds).toContain(kind)
    const events = new Set(written.map(({ event }) => event))
    for (const event of ['start', 'message', 'request', 'timer']) expect(events).toContain(event)
    const traced = lines.find(line => line.includes('virtual ms'))
    const plain = run('--suite', 'paxos', '--seed', '7')
    expect(plain.lines).toContain(traced)
  })

  it('saves a recording of one seed', () => {
    const file = join(folder, 'seed.rec')
    const { status, lines } = run('--suite', 'ledger', '--seed', '3', '--record', file)
    expect(lines).toContain(`  recording: ${file}`)
    expect(status).toBe(0)
    const nodes = [...readBlocks(readFileSync(file))].map(({ node }) => node)
    expect(new Set(nodes)).toEqual(new Set(['', 'n1', 'n2', 'n3', 'n4', 'n5']))
  })

  it('records how a run failed', async () => {
    const file = join(folder, 'failed.rec')
    const { error } = await replay({ suite: 'ledger', seed: 8, planted: 'ackBeforeCommit' }, { record: file })
    const notes = [...readBlocks(readFileSync(file))].flatMap(block => [...block.entries()])
    expect(error).toBeDefined()
    expect(notes).toContainEqual(
      expect.objectContaining({ name: 'broken promise', attributes: { error: error?.message } }),
    )
  })

  it('records requests with their keys and transactions', async () => {
    const file = join(folder, 'shop.rec')
    await replay({ suite: 'shop', seed: 1 }, { record: file })
    const cli = join(import.meta.dirname, '..', '..', 'cli', 'src', 'main.ts')
    const events = spawnSync(process.execPath, [cli, 'events', '--file', file], { encoding: 'utf8' })
    expect(events.stdout).toContain('n1 leads orders.0, ballot 1')
    const entries = [...readBlocks(readFileSync(file))].flatMap(block => [...block.entries()])
    expect(entries.filter(entry => entry.kind === 'request')).toContainEqual(
      expect.objectContaining({
        route: 'POST /orders/checkout',
        path: expect.stringMatching(/^\/orders\/checkout\/./),
        outcome: 'ok',
        subject: { transaction: { session: expect.any(String), sequence: 1 } },
      }),
    )
  })

  it('fails if a trace differs in another process, or if a goal is never reached', async () => {
    const outcome = (seed: number, hash: string): Outcome => {
      return {
        seed,
        hash,
        setup: {},
        kinds: [],
        nowMs: 0,
        events: 0,
        handled: 0,
        turns: 0,
        goals: [],
        error: undefined,
      }
    }
    const processes: Processes = {
      run: async ({ seed }) => outcome(seed, 'one'),
      runFresh: async ({ seed }) => outcome(seed, seed === 51 ? 'another' : 'one'),
    }
    const { passed, failures, missedGoals } = await runBatch(processes, {
      suite: ledger,
      from: 1,
      seeds: 300,
    })
    expect(passed).toBe(299)
    expect(failures.map(({ seed, error }) => [seed, error.message])).toEqual([
      [51, 'runs of the same seed in three processes differ: one, another, another'],
    ])
    expect(missedGoals).toEqual(ledger.goals)
  })

  it.each([
    [['--suite', 'nope'], 'no suite nope: there are ledger, '],
    [['--seeds', 'many'], '--seeds many: must be an integer'],
    [['--trace', 'x'], '--trace FILE needs --seed N'],
    [['--record', 'x'], '--record FILE needs --seed N'],
    [['--suite', 'ledger', '--planted', 'nope'], 'ledger has no planted bug nope: ackBeforeCommit'],
    [['--seed', '3'], '--seed N needs --suite NAME'],
    [['--without', 'clog,rain'], '--without rain: there are loss, duplicate, '],
    [['--wrong'], "Unknown option '--wrong'"],
  ])('refuses %j', (args, message) => {
    const { status, stderr } = run(...args)
    expect(stderr).toContain(message)
    expect(status).toBe(2)
  })
})
