/** Open calls follow a new leader without waiting for their next attempt. */
import { type Address, type NodeId, nodeId, nodeOf } from '@synod/runtime/protocol'
import type { Effects } from '@synod/runtime/testing'
import { beforeEach, expect, it, vi } from 'vitest'
import {
  actor,
  afresh,
  answers,
  anySent,
  groups,
  k0,
  k1,
  member,
  nodes,
  only,
  put,
  refuse,
  runs,
  self,
  submits,
  tickUntil,
  transact,
} from './session.fixture.ts'

beforeEach(afresh)

const open = (key: string) => only(submits(actor.request(transact([put(key)]))))
const elect = (leader: string) =>
  actor.message(self, { type: 'leaderElected', group: 'kv.0', leader: nodeId(leader) })
const sends = (effects: Effects) => submits(effects).map(({ to, message }) => [to, message.id])

/** Makes another member the leader. The session does not know yet. */
function depose(old: Address): NodeId {
  const leader = nodes.findLast(node => node !== nodeOf(old)) as NodeId
  vi.spyOn(groups, 'leader').mockReturnValue(leader)
  return leader
}

it('[EX41] an election moves the open calls of its group, under their IDs', () => {
  const [silent, refused] = [open(k0), open(k0)]
  open(k1)
  refuse(refused.to, refused.message, 'notLeader', null)
  const leader = depose(silent.to)
  const moved = elect(leader)
  const to = member(leader, 'kv.0')
  expect(sends(moved)).toEqual([
    [to, silent.message.id],
    [to, refused.message.id],
  ])
  expect(runs(moved)).toMatchObject([
    { outcome: { status: 'committed' } },
    { outcome: { status: 'committed' } },
  ])
  expect(answers(actor.message(silent.to, groups.answer(silent.to, silent.message)))).toEqual([])
  expect(open(k0).to).toBe(to)
})

it('[EX41] a call that is with the elected leader is not repeated', () => {
  expect(elect(nodeOf(open(k0).to)).sent).toEqual([])
})

it('[EX41] without a local replica, a response from another leader moves the calls, but a hint does not', () => {
  runs(actor.request(transact([put(k0)])))
  const [silent, redirected] = [open(k0), open(k0)]
  const hinted = only(submits(refuse(redirected.to, redirected.message, 'notLeader', depose(silent.to))))
  expect(hinted.message.id).toEqual(redirected.message.id)
  const response = actor.message(hinted.to, groups.answer(hinted.to, hinted.message))
  expect(sends(response)).toEqual([[hinted.to, silent.message.id]])
})

it('[EX42] a leader that does not serve yet is asked again', () => {
  const leader = depose(open(k0).to)
  const { to, message } = only(submits(elect(leader)))
  refuse(to, message, 'notLeader', leader)
  expect(only(submits(tickUntil(anySent))).to).toBe(to)
})
