/** Creates a replica's state files, and limits the batches that are in flight to each. */
import type { Outbox, StateBatch, StateFile } from '@synod/runtime/protocol'
import type { ReplicaState } from './state.ts'
import { newFileId } from './state-pointer.ts'

export interface FileWriter {
  readonly name: string
  readonly id: string
  /** The completion timers of the batches in flight. */
  readonly inFlight: Set<string>
}

const maxInFlight = 4

/** Names are not reused, so a late completion or removal cannot affect the new file. */
export function createFile(state: ReplicaState, out: Outbox): { file: StateFile; writer: FileWriter } {
  const name = String(++state.lastFile)
  const id = newFileId(() => out.random())
  return { file: state.files.create(name), writer: { name, id, inFlight: new Set() } }
}

export function canWrite({ inFlight }: FileWriter): boolean {
  return inFlight.size < maxInFlight
}

export function writeBatch({ name, inFlight }: FileWriter, batch: StateBatch, out: Outbox): void {
  let lane = 0
  while (inFlight.has(`written/${name}/${lane}`)) lane++
  const done = `written/${name}/${lane}`
  inFlight.add(done)
  out.state({ write: name, batch, done })
}

export function isCompletion(timer: string): boolean {
  return timer.startsWith('written/')
}
