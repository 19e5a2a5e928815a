import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { paxosDecides, threePhase, twoPhase } from '@synod/actors/lab'
import { type AnyActorType, assert } from '@synod/runtime/protocol'
import { afterAll, expect, test } from 'vitest'
import { commit } from './commit.ts'
import { planted } from './planted.fixture.ts'
import { judge } from './verdict.ts'

const { late, dies } = commit.troubles
assert(late !== undefined && dies !== undefined, 'failure models')
const timeout = 300_000
const folder = mkdtempSync(join(tmpdir(), 'synod-lab-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** Ignores the first `waits` timeouts, and sends `ping` instead. */
function patient(type: AnyActorType, waits: number, ping?: (count: number) => number): AnyActorType {
  return {
    ...type,
    receive(party, event, out) {
      if (event.kind === 'message' && event.message.type === 'ping') return
      if (event.kind !== 'timer' || party.waited === waits) return type.receive(party, event, out)
      party.waited = (party.waited ?? 0) + 1
      if (ping) out.send(party.others[0], { type: 'ping', count: ping(party.waited) })
      out.setTimer('silence', 1_000)
    },
  }
}

const forgetful = planted(paxosDecides, (state, event) => {
  if (event.kind === 'message' && event.message.type === 'accept?') state.promised = 0
  return event
})

test.each([
  ['three-phase commit that waits 4 times', patient(threePhase, 4)],
  ['three-phase commit that waits 300 times', patient(threePhase, 300)],
  ['three-phase commit that sends numbered pings', patient(threePhase, 30, count => count)],
  ['Paxos that pings, then forgets a promise', patient(forgetful, 20, () => 0)],
])('a violation beyond the timeout bound is found: %s', { timeout }, (_name, type) => {
  expect(judge(commit, type, late)).toMatchObject({ result: 'violated', harm: { words: 'partial commit' } })
})

test.each([
  ['still waiting after 1,000 timeouts', patient(threePhase, 1e9), late],
  ['recovery needs more than 4 timeouts', patient(threePhase, 1e9, count => count), late],
  ['undecided after 100 rounds of timeouts', patient(threePhase, 1e9), dies],
])('a protocol that outlasts the search is inconclusive: %s', { timeout }, (bound, type, trouble) => {
  expect(judge(commit, type, trouble)).toMatchObject({ result: 'inconclusive', bound, isComplete: false })
})

test('a search names the bound that it reached', () => {
  expect(judge(commit, twoPhase, late)).toMatchObject({ result: 'bounded', bound: '4 timeouts' })
  expect(judge(commit, threePhase, late, states => states > 50)).toMatchObject({
    result: 'inconclusive',
    bound: 'time limit reached',
  })
})

function lab(...args: string[]) {
  const program = join(import.meta.dirname, '../main.ts')
  return spawnSync(process.execPath, [program, 'lab', 'commit', ...args], { cwd: folder, encoding: 'utf8' })
}

test.each([
  ['threePhase', 1e9, 1, '? inconclusive: still waiting after 1,000 timeouts'],
  ['paxosDecides', 20, 0, '(✓) up to 4 timeouts and 100,000 states'],
])('%s that waits %i times exits with %i', { timeout }, (name, waits, status, text) => {
  const protocols = new URL('../../../actors/src/lab/index.ts', import.meta.url)
  const source = `import { ${name} } from '${protocols}'\nexport default (${patient})(${name}, ${waits})`
  writeFileSync(join(folder, 'patient.mjs'), source)
  expect(lab('--protocol', 'patient.mjs')).toMatchObject({ status, stdout: expect.stringContaining(text) })
})

test('--init writes a starter that runs outside the repository, and overwrites nothing', { timeout }, () => {
  expect(lab('--init', 'mine.ts').status).toBe(0)
  expect(lab('--protocol', 'mine.ts').stdout).toContain('✕ partial commit')
  expect(lab('--init', 'mine.ts')).toMatchObject({ status: 1, stderr: expect.stringContaining('exists') })
})
