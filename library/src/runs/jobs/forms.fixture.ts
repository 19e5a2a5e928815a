/** The stored forms of a job: in a chunk, or with a short or a full journal. */
import { expect } from 'vitest'
import type { Application } from '../../application/application.ts'
import { type Row, treeIn } from '../../data/model/actors/row.ts'
import { isJournalState } from '../journal/journal-format.ts'
import { stageIn } from '../journal/short-journal.ts'
import type { Queue } from '../queues/model/definition.ts'
import type { RunHandle } from './handle.ts'
import { chunkIn, placeOf } from './model/chunks.ts'
import type { Job } from './model/definition.ts'

export type Form = 'chunk' | 'short' | 'full'

/** The options of a simulated cluster that writes no short journals. */
export const beforeShortJournals = { clusterVersion: (): number => 8 }

/** Undefined unless the row stores a run. */
export function formOf(stored: Row | undefined): Form | undefined {
  if (chunkIn(stored) !== undefined) return 'chunk'
  if (stageIn(treeIn(stored)) !== undefined) return 'short'
  return isJournalState(treeIn(stored)) ? 'full' : undefined
}

/** Reports each write of a run that the replicas of this member apply from now on. */
export function followForms(member: Application, onWrite: (form: Form, row: string) => void): void {
  for (const { changeStream } of member.wiring.groups.all)
    changeStream?.follow({
      changed({ changes }) {
        for (const { row, kept } of changes) {
          const form = formOf(kept)
          if (form !== undefined) onWrite(form, row)
        }
      },
      skipped() {},
      ended() {},
    })
}

/** A job that starts alone gets a journal (JB70), so this starts two jobs, and deletes the second before it can run. */
export async function startInChunk<Result>(
  app: Application,
  type: Job<object, Result>,
  queue: Queue,
): Promise<RunHandle<Result>> {
  await app.queues.pause(queue)
  const [run, sibling] = (await app.startMany(type, [{}, {}])) as [RunHandle<Result>, RunHandle]
  await app.sagas.delete(type, sibling.key)
  await app.queues.resume(queue)
  expect(placeOf(run.key)).toBeDefined()
  return run
}
