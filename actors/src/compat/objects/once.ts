/**
 * Runs commands exactly once (Lee, Park, Kejriwal, Matsushita, Ousterhout: Implementing Linearizability at Large Scale
 * and Low Latency, SOSP 2015, "RIFL"). The answer is stored beside the command's changes, until its session has
 * received it.
 */

import { supports } from '@synod/runtime/protocol'
import type { ApplyContext, Store } from '../../replicated/state-machine.ts'
import { type Done, doneName, floorOf, forget, onceTable, remember } from './once-rows.ts'

/** A command as it stands in the log. */
export interface Invoke {
  readonly name: string
  readonly args: unknown
  readonly session: string
  /** 1, 2, … within the session. */
  readonly sequence: number
  /** All commands below it are answered, and will not be retried. */
  readonly firstIncomplete: number
  /** A checksum of name and arguments, computed by the leader. Commands of earlier versions have none. */
  readonly print?: number
}

/**
 * Runs the command, or returns its first answer. A command that threw has changed nothing, and may run when it is
 * retried.
 */
export function applyOnce(store: Store, command: Invoke, context: ApplyContext, run: () => unknown): unknown {
  const { session, sequence, firstIncomplete } = command
  const rows = store.table(onceTable)
  const done = rows.get(doneName(session, sequence)) as Done | undefined
  if (done !== undefined) return answerTo(command, done)
  const floor = floorOf(rows, session)
  if (sequence < floor) throw new Error(`the answer to command ${sequence} of this session is forgotten`)
  const result = run()
  if (supports(context.rules, 'storageLimits')) {
    remember(rows, command, floor, result, context)
    return result
  }
  if (firstIncomplete > floor) {
    rows.put(session, firstIncomplete)
    forget(rows, session, firstIncomplete)
  }
  rows.put(doneName(session, sequence), { result })
  return result
}

function answerTo({ name, sequence, print }: Invoke, done: Done): unknown {
  if (print === undefined || done.print === undefined || done.print === print) return done.result
  throw new Error(
    `number ${sequence} of this session was another command, not this ${name}: use a new session`,
  )
}
