/** Planted bugs that the suite of every log must find. */
import type { StateMachine } from '@synod/actors'
import type { AnyActorType, Json } from '@synod/runtime/protocol'
import { type Ask, type Command, registerOf, type Waiting } from '../machines/registers.ts'
import { failingOnReadErrors, stateFileBugs } from './state-files.ts'
import { mishears, misled } from './wrappers.ts'

type Registers = StateMachine<Command, Json, Waiting, Ask>

/** Name → how it changes an actor type. */
export type ActorBugs = Readonly<Record<string, (type: AnyActorType) => AnyActorType>>

const actorBugs: ActorBugs = {
  ...stateFileBugs,
  /** The leader side starts before the state holds every chosen value. */
  leadsTooEarly: type =>
    type.type === 'learner'
      ? mishears(type, message => (message.type === 'log.lead' ? { ...message, slot: 0 } : message))
      : type,
  /** A node that lost its disk votes at once, as if it remembered. */
  amnesiaIgnored: type => misled(type, start => ({ ...start, amnesiac: false })),
}

const machineBugs: Readonly<Record<string, (machine: Registers) => Registers>> = {
  readErrorFailsCommand: failingOnReadErrors,
  /** A command that is proposed twice is applied twice. */
  repeatsApplied: machine => ({
    ...machine,
    apply(store, command, context) {
      store.delete(`done/${command.client}`)
      return machine.apply(store, command, context)
    },
  }),
  /** `apply` depends on data that is not in the log. */
  applyNotDeterministic: machine => {
    let count = 0
    return {
      ...machine,
      apply: (store, command, context) => {
        count += 1
        return [machine.apply(store, command, context), count]
      },
    }
  },
}

/** Bugs that need a leader change. */
const takeoverBugs: typeof machineBugs = {
  /** A leader answers reads without asking whether it still leads. */
  readWithoutQuorum: machine => ({ ...machine, leader: withEagerReads(machine) }),
}

function withEagerReads(machine: Registers): NonNullable<Registers['leader']> {
  const { leader } = machine
  if (leader === undefined) throw new Error('the machine has a leader side')
  return {
    ...leader,
    receive(state, seat, event, out) {
      if (event.kind === 'request' && event.message.type === 'read') {
        out.reply(event.request, { status: 'done', output: registerOf(seat.store, event.message.key) })
      } else leader.receive(state, seat, event, out)
    },
  }
}

export const sharedBugs: readonly string[] = [
  ...['ackBeforeCommit', 'damageIgnored', 'sightingsNotLearnt', 'beginsWithMajority'],
  ...Object.keys({ ...actorBugs, ...takeoverBugs, ...machineBugs }),
]

/** `own`: the planted bugs of this log. */
export function plantLog(own: ActorBugs, type: AnyActorType, bug = ''): AnyActorType {
  return (actorBugs[bug] ?? own[bug])?.(type) ?? type
}

export function plantMachine(machine: Registers, bug = ''): Registers {
  return (machineBugs[bug] ?? takeoverBugs[bug])?.(machine) ?? machine
}
