/**
 * The launcher's part of the story that `cluster events` tells: processes that start and end, and deliberate faults.
 * Its file outlives the nodes and the launcher.
 */
import type { EventLog } from '@synod/runtime/host'
import type { Json } from '@synod/runtime/protocol'
import { EventRing } from '../node/logging/event-ring.ts'

export class LauncherEvents {
  readonly events: EventRing
  readonly tape: EventLog | undefined

  constructor(tape?: EventLog) {
    this.events = new EventRing(tape)
    this.tape = tape
  }

  /** `of`: a node, or `fault`. */
  note(of: string, name: string, attributes: Readonly<Record<string, Json>>): void {
    this.events.add(Date.now(), of, name, attributes)
  }

  close(): void {
    this.tape?.close()
  }
}
