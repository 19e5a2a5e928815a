/** Synod itself: the lab runs what a cluster runs. */
import { list, ownCommit, ownLog, purchase } from '@synod/actors/lab'
import { type AnyActorType, assert } from '@synod/runtime/protocol'
import type { SearchModel, World } from '@synod/runtime/search'
import { commit } from './commit.ts'
import { calm, delays, type Lesson, stepOn } from './lesson.ts'

const members = ['first', 'second', 'third'] as const
const isLog = (type: AnyActorType) => type.type === ownLog.type

export const synod: Lesson = {
  name: 'synod',
  version: 1,
  statement: 'Synod’s own protocols.',
  story: 'This lesson checks the same code that a cluster runs.',
  question: 'Can you break it?',
  protocols: {
    commit: {
      title: 'Two-phase commit',
      summary: 'Commits a transaction across replication groups.',
      type: ownCommit,
      why: {
        late: 'Only the coordinator (the shop’s group) decides, so decisions cannot conflict. In a cluster, Paxos replicates the decision within that group.',
      },
    },
    paxos: {
      title: 'Paxos',
      summary: 'Replicates the log of a group. A majority chooses each entry.',
      type: ownLog,
      why: {
        late: 'A new leader obtains promises from a majority, and proposes again the latest value that any of them accepted for each slot.',
      },
    },
  },
  troubles: {
    late: { ...delays, timeOuts: [2], fine: 'no conflicting decisions' },
  },
  stories: { 'coordinator-dies': 'Kill the coordinator', 'leader-cut-off': 'Isolate the leader' },
  actorOf: (type, machine) => (isLog(type) ? 'list' : machine),
  machinesOf: type => (isLog(type) ? members : commit.machinesOf(type)),
  model: type => modelOf(type) as SearchModel<unknown>,
  isDecided: (world, type) => stepsIn(world, type).some(isDecision),
  isOver: (world, type) => stepsIn(world, type).every(isDecision),
  holdsWell: (world, type) => assert(synod.isDecided(world, type), 'without faults, nothing is decided'),
  phaseOf: step =>
    members.some(one => one === step) ? 'done' : String(step).endsWith('?') ? 'held' : commit.phaseOf(step),
  endOf: (machine, step) =>
    members.some(one => one === machine) ? `has value “${step}”` : commit.endOf(machine, step),
}

function stepsIn(world: World, type: AnyActorType): readonly unknown[] {
  return synod.machinesOf(type).map(machine => stepOn(synod, world, type, machine))
}

function isDecision(step: unknown): boolean {
  return ['paid', 'cancelled', ...members].some(one => one === step)
}

function modelOf(type: AnyActorType): SearchModel<null> {
  return {
    ...calm,
    ...(isLog(type) ? list(type) : purchase(type)),
    name: 'synod',
    bounds: {
      ...calm.bounds,
      timers: isLog(type) ? { 'proposer election': 0, 'proposer tick': 0 } : { 'learner leader/tick': 0 },
    },
    isOver: ({ message }) => (message as { readonly type: string }).type === 'confirmed',
    // After so much silence, every deadline has passed.
    advanceMs: { 'learner leader/tick': 1_500 },
    promptTimers: ['learner leader/flush'],
    ghost: null,
    rules: {
      'one decision': world => {
        const decisions = new Set(stepsIn(world, type).filter(isDecision))
        assert(decisions.size < 2, isLog(type) ? 'the logs diverge' : 'partial commit')
      },
    },
  }
}
