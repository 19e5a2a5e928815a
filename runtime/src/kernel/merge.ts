/** Adds the effects of a handled event to the turn, or holds them behind the gate. */
import type { Request } from '../actor.ts'
import type { Address } from '../address.ts'
import type { Cell } from './cell.ts'
import type { Core } from './core.ts'
import { recordResponse, respond } from './external-requests.ts'
import { mergeStateEffect } from './files.ts'
import type { Batch } from './gate.ts'

export function merge(core: Core, cell: Cell, trace: string | undefined): void {
  const { out, delivery, gate } = core
  const { sendTo, sendMessage } = out
  const hasRows = out.writes.length > 0
  for (const write of out.writes) gate.add(write)
  if (out.closesGate) cell.awaits = gate.open
  const awaited = gate.awaitedBy(cell)
  delivery.group = cell.group
  for (let i = 0; i < sendTo.length; i++) {
    const to = sendTo[i] as Address
    const message = sendMessage[i]
    if (awaited === undefined || cell.type.bypassesGate?.(message) === true)
      delivery.send(cell.address, to, message, trace)
    else hold(core, awaited, message, () => delivery.send(cell.address, to, message, trace))
  }
  if (out.hasRareEffects) mergeRare(core, cell, trace)
  delivery.group = undefined
  out.clear()
  // [KN49] An actor that adds to a full commit pauses, which bounds the memory behind a slow disk.
  if ((awaited ?? (hasRows ? gate.open : noBatch)).bytes >= core.limits.commitBytes) delivery.pause(cell)
}

const noBatch = { bytes: 0 }

function reply(core: Core, cell: Cell, request: Request, result: unknown, trace: string | undefined): void {
  const awaited = core.gate.awaitedBy(cell)
  const answered = { outcome: 'answered', result } as const
  recordResponse(core, cell.address, request)
  if (awaited === undefined) respond(core, cell.address, request, answered, trace)
  else hold(core, awaited, result, () => respond(core, cell.address, request, answered, trace))
}

/** The effect is later counted and recorded as if it had happened now. */
function hold({ delivery, gate }: Core, batch: Batch, payload: unknown, effect: () => void): void {
  const { cause, group } = delivery
  gate.hold(batch, payload, () => {
    delivery.cause = cause
    delivery.group = group
    effect()
    delivery.group = undefined
  })
}

function mergeRare(core: Core, cell: Cell, trace: string | undefined): void {
  const { timers, replies, notes, stateEffects } = core.out
  for (const { name, delayMs } of timers) {
    if (delayMs === undefined) core.timers.cancel(cell, name)
    else core.timers.set(cell, name, delayMs)
  }
  for (const { request, result } of replies) reply(core, cell, request, result, trace)
  for (const effect of stateEffects) mergeStateEffect(core, cell, effect)
  const awaited = core.gate.awaitedBy(cell)
  for (const note of notes) {
    if (awaited === undefined) core.notes.push(note)
    else core.gate.hold(awaited, note, () => core.notes.push(note))
  }
}
