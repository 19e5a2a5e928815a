import { type Address, nodeId, nodeOf } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { replicaAddress } from '../../replicated/group.ts'
import type { OnceAnswer, OnceRequest } from './once-leader.ts'
import { CommandFailed, NoAnswer, ReplicaClient } from './replica-client.ts'
import { replicated } from './replicated.ts'

const replicas = ['n1', 'n2', 'n3'].map(nodeId)
const counter = replicated(
  { commands: { add: (_store, { by }: { by: number }) => by }, queries: { get: () => 7 } },
  { name: 'counter', replicas },
)

/** Gives these answers in turn, and then repeats the last one. */
function asker(...answers: ((to: Address, request: OnceRequest) => OnceAnswer | 'timeout')[]) {
  const asked: { to: Address; request: OnceRequest }[] = []
  return {
    asked,
    ask(to: Address, message: unknown) {
      const request = message as OnceRequest
      asked.push({ to, request })
      const result = (answers.length > 1 ? answers.shift() : answers[0])?.(to, request)
      const answer = result === 'timeout' ? { outcome: 'timeout' } : { outcome: 'answered', result }
      return Promise.resolve(answer as { outcome: 'answered'; result: unknown })
    },
  }
}

test('[RM8] the leader is found, and asked first from then on', async () => {
  const host = asker(
    () => ({ type: 'notLeader', leader: nodeId('n3') }),
    () => ({ type: 'result', result: 5 }),
  )
  const client = new ReplicaClient(counter, host)
  expect(await client.command('add', { by: 5 })).toBe(5)
  await client.query('get')
  expect(host.asked.map(({ to }) => to)).toEqual(
    ['n1', 'n3', 'n3'].map(id => replicaAddress(nodeId(id), 'counter')),
  )
})

test('[RM7, RM8] a retry is the same command; members are tried in turn', async () => {
  const host = asker(
    () => 'timeout',
    () => ({ type: 'notLeader' }),
    to => ({ type: 'result', result: nodeOf(to) }),
  )
  const client = new ReplicaClient(counter, host)
  await client.command('add', { by: 5 })
  expect(host.asked.map(({ request }) => request)).toEqual(Array(3).fill(host.asked[0]?.request))
  expect(host.asked.map(({ to }) => nodeOf(to))).toEqual(['n1', 'n1', 'n2'])
})

test('[RM7] each client has its own session, so that two lives of a process are not confused', async () => {
  const host = asker(() => ({ type: 'result', result: 1 }))
  // Programs of the first release name one. It has no effect, so that nobody uses one twice.
  const lives = [new ReplicaClient(counter, host), new ReplicaClient(counter, host, { session: 'shop' })]
  for (const client of lives) await client.command('add', { by: 1 })
  const sessions = host.asked.map(({ request }) => 'session' in request && request.session)
  expect(new Set(sessions).size).toBe(2)
  expect(sessions).not.toContain('shop')
})

test('[RM8] an impossible time-out is refused in words', () => {
  const say = 'timeoutMs is 0: use a number of milliseconds above 0, at most 600000'
  expect(() => new ReplicaClient(counter, asker(), { timeoutMs: 0 })).toThrow(say)
})

test('[RM7] each request carries the first open command of its session', async () => {
  const host = asker(() => ({ type: 'result', result: 1 }))
  const client = new ReplicaClient(counter, host)
  await Promise.all([client.command('add', { by: 1 }), client.command('add', { by: 2 })])
  await client.command('add', { by: 3 })
  expect(
    host.asked.map(({ request }) => [
      'sequence' in request && request.sequence,
      'firstIncomplete' in request && request.firstIncomplete,
    ]),
  ).toEqual([
    [1, 1],
    [2, 1],
    [3, 3],
  ])
})

test('[RM8] a failed command is definite, no answer is not', async () => {
  const failing = new ReplicaClient(
    counter,
    asker(() => ({ type: 'failed', failed: 'Error: no' })),
  )
  await expect(failing.command('add', { by: 1 })).rejects.toThrow(CommandFailed)
  const silent = new ReplicaClient(
    counter,
    asker(() => 'timeout'),
    { timeoutMs: 5 },
  )
  await expect(silent.query('get')).rejects.toThrow(NoAnswer)
  await expect(silent.command('add', { by: 1 })).rejects.toMatchObject({ definite: false })
  const stopped = { ask: () => Promise.resolve({ outcome: 'refused', reason: 'unreachable' } as const) }
  const unheard = new ReplicaClient(counter, stopped, { timeoutMs: 5 })
  const message = 'counter did not respond to add within 5 ms (unreachable)'
  await expect(unheard.command('add', { by: 1 })).rejects.toMatchObject({ definite: true, message })
})
