/** The checked form of fault requests to the launcher: `POST /api/faults`. */
import { z } from 'zod'
import { crashStep, slowDisk } from '../../node/admin/faults.ts'
import { messageTypeSchema } from '../../node/admin/message-type.ts'

const node = z.string().min(1).max(63)
const milliseconds = z.number().min(0).max(600_000)

const message = {
  /** The sending and the receiving node; any node if left out. */
  from: node.optional(),
  to: node.optional(),
  /** The `type` of messages; all if left out. */
  messageType: messageTypeSchema.optional(),
  probability: z.number().min(0).max(1).default(1),
  durationMs: z.number().positive().optional(),
  seed: z.int().default(1),
}

export const faultSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('kill'), node }),
  z.strictObject({ kind: z.literal('pause'), node }),
  z.strictObject({ kind: z.literal('resume'), node }),
  z.strictObject({ kind: z.literal('restart'), node }),
  /** Nodes on different sides do not hear each other. A node on no side hears everybody. */
  z.strictObject({
    kind: z.literal('partition'),
    sides: z.array(z.array(node).min(1)).min(2),
    /** Only from the first side to the others. */
    oneWay: z.boolean().default(false),
    durationMs: z.number().positive().optional(),
  }),
  z.strictObject({ kind: z.literal('heal') }),
  /** `fault`: the id of an active fault. */
  z.strictObject({ kind: z.literal('end'), fault: z.string().min(1).max(128) }),
  z.strictObject({ kind: z.literal('slow-disk'), node, ...slowDisk }),
  /** `restart`: the node starts again at once. Otherwise it stays down, as after `kill`. */
  z.strictObject({ kind: z.literal('crash'), node, ...crashStep, restart: z.boolean().default(false) }),
  z.strictObject({ kind: z.literal('drop'), ...message }),
  z.strictObject({
    kind: z.literal('delay'),
    ...message,
    delayMs: milliseconds,
    jitterMs: milliseconds.default(0),
  }),
  z.strictObject({ kind: z.literal('duplicate'), ...message, delayMs: milliseconds.default(10) }),
  z.strictObject({ kind: z.literal('reorder'), ...message, delayMs: milliseconds.default(50) }),
])
export type FaultOrder = z.output<typeof faultSchema>
export type FaultOrderInput = z.input<typeof faultSchema>
export type MessageFault = Extract<FaultOrder, { kind: 'drop' | 'delay' | 'duplicate' | 'reorder' }>
export type SlowDisk = Extract<FaultOrder, { kind: 'slow-disk' }>
export type Crash = Extract<FaultOrder, { kind: 'crash' }>
export type Partition = Extract<FaultOrder, { kind: 'partition' }>
