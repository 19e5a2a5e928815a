/** Small searches of the protocols, complete to a depth that takes seconds, and planted bugs that they must find. */

import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { search } from '@synod/runtime/simulation'
import { describe, expect, test } from 'vitest'
import { searched } from '../../cli/src/commands/sim.ts'
import { commitModel, conflictModel } from '../simulation/search/commit-model.ts'
import { models } from '../simulation/search/models.ts'
import { paxosModel, slowCommitModel } from '../simulation/search/paxos-model.ts'
import { queryBugs } from '../simulation/search/query-members.ts'
import { type QueryModelName, queryModel, queryScenarios } from '../simulation/search/query-model.ts'
import { readModel } from '../simulation/search/read-model.ts'
import { sagaBugs } from '../simulation/search/saga-bugs.ts'
import { type SagaModelName, sagaModel, sagaScenarios } from '../simulation/search/saga-model.ts'

const states = 200_000
/** The searches take some seconds, and longer on a busy machine. */
const timeout = 90_000

test('[PX1, PX2, PX5, PX6, PX9] Paxos with 3 acceptors, 2 proposers and 1 crash', { timeout }, () => {
  const { broken, missed, depth } = search(paxosModel(), { depth: 6, states })
  expect({ broken, missed, depth }).toEqual({ broken: undefined, missed: [], depth: 6 })
})

test('[PX60] Paxos with a commit that ends late, and 1 crash', { timeout }, () => {
  const { broken, missed, depth } = search(slowCommitModel(), { depth: 6, states })
  expect({ broken, missed, depth }).toEqual({ broken: undefined, missed: [], depth: 6 })
})

test('[PX14, PX65] an endorsed read with 2 proposers, a lost disk and a later log', { timeout }, () => {
  const { broken, missed, depth } = search(readModel(), { depth: 7, states })
  expect({ broken, missed, depth }).toEqual({ broken: undefined, missed: [], depth: 7 })
})

test('[TX2, TX4, TX5, TX7, TX9, TX14] two-phase commit over 3 groups, 1 crash, 1 copy', { timeout }, () => {
  const { broken, missed, settled, depth } = search(commitModel(), { depth: 6, states })
  expect({ broken, missed, depth }).toEqual({
    broken: undefined,
    missed: ['everybody has committed'],
    depth: 6,
  })
  expect(settled).toBeGreaterThan(150)
})

test('[TX2, TX5, TX7, TX8, TX9] a commit of 3 groups to its end, 1 crash', { timeout }, () => {
  const model = commitModel()
  // Without copies, and with only one silence, so that the search reaches the last participant's finish.
  const timers = { ...model.bounds.timers, 'learner leader/tick': 1 }
  const bounds = { ...model.bounds, copies: 0, timers }
  const { broken, missed, settled, depth } = search({ ...model, bounds }, { depth: 8, states })
  expect({ broken, missed, depth }).toEqual({
    broken: undefined,
    missed: ['an abort overtakes its prepare', 'the client is told that nothing happened'],
    depth: 8,
  })
  expect(settled).toBeGreaterThan(20)
})

test('[TX4, TX12, TX13] two transactions in each other’s way', { timeout }, () => {
  const { broken, missed, settled, depth } = search(conflictModel(), { depth: 8, states })
  expect({ broken, missed, depth }).toEqual({ broken: undefined, missed: [], depth: 8 })
  expect(settled).toBeGreaterThan(70)
})

test('[TX4, TX12] two transactions in each other’s way, with 1 crash', { timeout }, () => {
  const model = conflictModel()
  const bounds = { ...model.bounds, crashes: 1 }
  const { broken, reached, settled } = search({ ...model, bounds }, { depth: 5, states })
  expect(broken).toBeUndefined()
  expect([...reached.keys()]).toContain('an older one wounds a younger')
  expect(settled).toBeGreaterThan(20)
})

/**
 * Model, bug, the rule that it breaks, and the fewest steps to that. For rules that are checked at the end, any state
 * will do.
 */
const planted = [
  ['paxos', 'roundNotSaved', 'PX1 a round is durable before it is used', 1],
  ['paxos', 'promiseNotSaved', 'PX2 a promise never goes back', 1],
  ['paxos', 'quorumOneShort', 'PX9 what is vouched for is chosen', 0],
  ['paxos', 'promisesIgnored', 'PX6 one value is chosen in a slot', 6],
  ['slow-commit', 'acceptedBypassesGate', 'PX9 what is vouched for is chosen', undefined],
  ['slow-commit', 'promiseBypassesGate', 'PX60 a promise in flight is durable', 1],
  ['reads', 'promiseNotCompared', 'PX65 an endorsed read is not stale', 4],
  ['reads', 'logNotCompared', 'PX65 an endorsed read is not stale', 5],
  ['reads', 'endorsesBeforeRecovery', 'PX65 an endorsed read is not stale', 5],
  ['commit', 'abortWithoutTombstone', 'TX7 an aborted attempt is not prepared again', 6],
  ['commit', 'abortNotRecorded', 'TX14 answers stay true', undefined],
  ['commit', 'commitHeardAsAbort', 'TX4 TX5 all or nothing', undefined],
] as const

describe('planted bugs are found, by a shortest path', () => {
  test.each(planted)('%s: %s', { timeout }, (name, bug, rule, steps) => {
    const model = models.find(one => one.name === name)?.build(bug)
    const broken = model && search(model, { depth: 6, states }).broken
    expect(broken).toMatchObject({ rule })
    expect(broken?.way.length).toBe(steps ?? broken?.way.length)
  })
})

describe('queries', () => {
  test.each(Object.entries(queryScenarios))(
    '[FR1, FR4, FR10, FR11, FR12] %s',
    { timeout },
    (name, { depth }) => {
      const report = search(queryModel(name as QueryModelName), { depth, states })
      expect(report).toMatchObject({ broken: undefined, missed: [], depth })
    },
  )

  /** Bug, model, the rule that it breaks, and the fewest steps to that. */
  const found = [
    ['requestReused', 'queries', 'FR12', 6],
    ['indexReused', 'queries', 'FR12', 6],
    ['indexNotAwaited', 'queries', 'FR12', 3],
    ['leaderNotConfirmed', 'queries-failover', 'FR12', 2],
    ['promiseNotCompared', 'queries', 'FR12', 7],
    ['requestIdReused', 'queries-disk', 'FR12', 7],
  ] as const

  test.each(found)('the planted bug %s is found in %s', { timeout }, (bug, name, rule, steps) => {
    const { broken } = search(queryModel(name, bug), { depth: steps, states })
    expect([broken?.rule.split(' ')[0], broken?.way.length]).toEqual([rule, steps])
  })

  test('every planted bug is searched for', () => {
    expect([...new Set(found.map(([bug]) => bug))]).toEqual(queryBugs)
  })
})

describe('sagas', () => {
  const limits = { depth: 100, states: 500_000 }

  test.each(Object.keys(sagaScenarios))('[SG19] %s is exhausted', { timeout: 600_000 }, name => {
    const { broken, missed, exhausted } = search(sagaModel(name as SagaModelName), limits)
    expect({ broken, missed, exhausted }).toEqual({ broken: undefined, missed: [], exhausted: true })
  })

  const found = [
    ['noFencing', 'saga-small', 'SG6'],
    ['attemptNotChecked', 'saga-small', 'SG3'],
    ['argumentsReplaced', 'saga-small', 'SG12'],
    ['lateFailureRevives', 'saga-small', 'SG2'],
    ['unstorableRepeated', 'saga-results', 'SG19'],
    ['renewalIgnored', 'saga-small', 'SG6'],
    ['repeatEndsLease', 'saga-small', 'SG6'],
    ['deadlineEndsLease', 'saga-small', 'SG6'],
    ['stepsByPosition', 'saga', 'SG11'],
    ['crashesNotCounted', 'saga-crashes', 'SG8'],
    ['compensationBlocks', 'saga-undo', 'SG19'],
    ['failureNotReported', 'saga-small', 'SG14'],
    ['blindRefund', 'saga-small', 'SG12'],
    ['timerLost', 'saga-results', 'SG15'],
    ['rejectedClaimCounts', 'saga-small', 'SG1'],
    ['serviceForgetsKey', 'saga-small', 'SG11'],
    ['eraseActsAsOperator', 'saga-irreversible', 'SG21'],
    ['irreversibleDropped', 'saga-irreversible', 'SG19'],
    ['retiredStepReturns', 'saga-irreversible', 'SG5'],
    ['irreversibleNotAdopted', 'saga-irreversible-added', 'SG21'],
    ['compensationNotHeld', 'saga-irreversible-added', 'SG21'],
    ['missingDefinitionAllowsCancel', 'saga-no-definition', 'SG21'],
    ['reportedWithoutDefinition', 'saga-no-definition', 'SG14'],
    ['erasedBeforeReport', 'saga-no-definition', 'ER3'],
    ['claimWithoutSlot', 'saga-queue', 'QU1'],
    ['takeoverKeepsSlot', 'saga-queue', 'QU2'],
    ['cancelKeepsSlot', 'saga-queue', 'QU2'],
    ['outcomeKeepsSlot', 'saga-queue', 'QU2'],
    ['shutdownSpendsAttempt', 'saga-shutdown', 'SG40'],
    ['shutdownAlwaysFree', 'saga-shutdown', 'SG40'],
    ['restartKeepsKey', 'saga-restart', 'SG3'],
    ['restartReplacesKeyInDoubt', 'saga-restart', 'SG3'],
    ['restartRepeatsSteps', 'saga-restart', 'SG3'],
  ] as const

  test.each(found)('the planted bug %s is found in %s', { timeout }, (bug, name, rule) => {
    expect(search(sagaModel(name, bug), limits).broken?.rule.split(' ')[0]).toBe(rule)
  })

  test('every planted bug is searched for', () => {
    expect(found.map(([bug]) => bug)).toEqual(Object.keys(sagaBugs))
  })
})

const command = fileURLToPath(new URL('../simulation/search.ts', import.meta.url))
const run = (...args: readonly string[]) =>
  spawnSync(process.execPath, [command, ...args], { encoding: 'utf8', timeout })

describe('the command', () => {
  test('prints how many states were searched', { timeout }, () => {
    const { stdout, status } = run('--model', 'paxos', '--depth', '3')
    expect(stdout).toMatch(/^ {2}\d+ states, \d+ steps, \d+ turns, complete to depth 3, /m)
    expect(stdout).toContain('sometimes: ')
    expect(stdout).toContain('NEVER to this depth: a second slot is chosen')
    expect([status, stdout.trimEnd().split('\n').at(-1)]).toEqual([0, '1 passed, 0 failed'])
  })

  test('prints the steps that break a rule', { timeout }, () => {
    const { stdout, status } = run('--model', 'paxos', '--planted', 'promiseNotSaved', '--rule', 'PX6')
    expect(stdout).toContain('BROKEN n2/acceptor/g throws: PX3')
    expect(stdout).toContain('  1  n3 gets prepare {"ballot":"1.n2","from":1} from n2/proposer/g')
    expect(status).toBe(1)
  })

  test.each([
    [[], 'there are paxos, slow-commit, reads, queries, queries-failover'],
    [['--model', 'paxos', '--depth', 'x'], 'must be an integer'],
    [['--model', 'paxos', '--planted', 'nope'], 'has no planted bug nope'],
    [['--model', 'paxos', '--rule', 'XX1'], 'PX2 a promise never goes back'],
    [['--wrong'], '--wrong'],
  ])('refuses %j', { timeout }, (args, message) => {
    const { stderr, status } = run(...args)
    expect(stderr).toContain(message)
    expect(status).toBe(2)
  })
})

test('the command line knows the models that can be searched', () => {
  expect(searched).toEqual(models.map(({ name }) => name))
})
