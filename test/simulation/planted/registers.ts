/** Planted bugs of registers on quorums. */
import type { AnyActorType, Outbox } from '@synod/runtime/protocol'
import { forwardingOutbox } from '@synod/runtime/protocol'
import { type Entry, everybody } from '../../../actors/src/registers/stamp.ts'
import type { ReplicaSet } from '../../../actors/src/sharding/shard-map.ts'
import type { ActorBugs } from './logs.ts'
import { mishears, misled } from './wrappers.ts'

const on = (name: string, change: (type: AnyActorType) => AnyActorType) => (type: AnyActorType) =>
  type.type === name ? change(type) : type

export const registerBugs: ActorBugs = {
  /** A read takes every value for known, and never writes it back. */
  noWriteBack: on('coordinator', type =>
    mishears(type, message =>
      message.type === 'found' ? { ...message, entries: (message.entries as Entry[]).map(known) } : message,
    ),
  ),
  /** Writes are complete with one vote too few. */
  quorumOneShort: on('coordinator', type =>
    misled(type, start => {
      const { registers } = start.config as { registers: Record<string, ReplicaSet[]> }
      const short = Object.entries(registers).map(([name, sets]) => [
        name,
        sets.map(set => ({ ...set, write: set.write - 1 })),
      ])
      return { ...start, config: { registers: Object.fromEntries(short) } }
    }),
  ),
  /** A replica that lost its disk votes at once, as if it remembered. */
  amnesiaIgnored: on('quorumReplica', type => misled(type, start => ({ ...start, amnesiac: false }))),
  /** A hint gets a new stamp, and so replaces what was written since. */
  hintOverwrites: on('coordinator', type => ({
    ...type,
    receive: (state, event, out) =>
      type.receive(state, event, event.kind === 'peer' ? stampingAnew(out) : out),
  })),
  /** Deleted keys are forgotten before the others know of the deletion. */
  forgetsTooEarly: on('quorumReplica', type =>
    mishears(type, message =>
      message.type === 'close' ? { type: 'forget', bound: message.bound, life: 1 } : message,
    ),
  ),
}

function known([key, value, counter]: Entry): Entry {
  return [key, value, counter, everybody]
}

function stampingAnew(out: Outbox): Outbox {
  const anew = ([key, value, counter, by]: Entry): Entry => [key, value, counter + 1_000, by]
  return {
    ...forwardingOutbox(out),
    send: (to, message) => {
      const { entries } = message as { readonly entries: readonly Entry[] }
      out.send(to, { ...(message as object), entries: entries.map(anew) })
    },
  }
}
