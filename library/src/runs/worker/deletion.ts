/** Deletes runs in batches, without their code and without firing their timers (../jobs/SPEC.md, JB30 to JB32). */
import type { Operation } from '@synod/actors'
import {
  type Attempt,
  type Committer,
  type Found,
  type PrefetchedRows,
  untilCommitted,
} from '@synod/cluster/client/optimistic-retry.ts'
import { garbageMarker } from '../../data/collections/model/writes.ts'
import { keyspace } from '../../data/model/actors/keys.ts'
import type { Row } from '../../data/model/actors/row.ts'
import { foundIn } from '../../data/model/actors/stored-actor.ts'
import type { Caller } from '../../data/model/environment.ts'
import { storedSizeOf } from '../../data/model/values/tags.ts'
import type { Store } from '../../data/store/store.ts'
import { type ChunkPlace, chunkedJournal, placeOf, rowsOfRun } from '../jobs/model/chunks.ts'
import { type Obstacle, obstacleOf, owesCompensation } from '../journal/deletion.ts'
import { isTerminal, type StepSpec } from '../journal/journal.ts'
import type { StoredJournal } from '../journal/journal-format.ts'
import type { HistoryEntry } from '../workflows/model/state.ts'
import { isWorkflow, type WorkflowJournal } from '../workflows/model/transitions.ts'
import type { JournalStore, RunName } from './journal-store.ts'

export interface DeletionPorts {
  readonly store: Store
  readonly journals: JournalStore
  readonly registry: { readonly runTypes: ReadonlyMap<string, { readonly specs: readonly StepSpec[] }> }
  readonly histories: {
    entries(name: RunName, run: StoredJournal & WorkflowJournal, from: number): AsyncIterable<HistoryEntry>
  }
}

export interface DeletionRequest<Name extends RunName> {
  /** At most `maxDeletedRuns`. */
  readonly names: readonly Name[]
  /** Other runs are left alone, and are missing from the result. */
  selects(name: Name, journal: StoredJournal): boolean
  /** Runs one step as a call with its own timeout. */
  call<Result>(step: (caller: Caller) => Promise<Result>): Promise<Result>
}

export type DeletionOutcome = 'deleted' | Obstacle

/** A run takes up to four of the 1,000 operations of a transaction: one for its row, and one for each collection. */
export const maxDeletedRuns = 200
/** After a conflict, one request claims and reads all rows of a commit, and its response is limited to 4 MiB. */
const maxBatchBytes = 1 << 20
/** How often a run is examined if it changes before the commit. */
const maxRounds = 4

interface Candidate<Name extends RunName = RunName> {
  readonly name: Name
  readonly key: string
  /** It is 0 for a job in a chunk, whose `row` is the head. */
  readonly version: number
  readonly row: Row
  readonly journal: StoredJournal
}

/** Resolves to an outcome for each selected run, in no particular order. */
export async function deleteRuns<Name extends RunName>(
  ports: DeletionPorts,
  { names, selects, call }: DeletionRequest<Name>,
): Promise<DeletionOutcome[]> {
  const outcomes: DeletionOutcome[] = []
  let pending = names
  for (let round = 0; round < maxRounds && pending.length > 0; round++) {
    const candidates: Candidate<Name>[] = []
    for (const run of await call(caller => readRuns(ports, pending, caller))) {
      if (!selects(run.name, run.journal)) continue
      const obstacle = await examine(ports, run)
      if (obstacle === undefined) candidates.push(run)
      else outcomes.push(obstacle)
    }
    const { chunked = [], own = [] } = Object.groupBy(candidates, ({ version }) =>
      version === 0 ? 'chunked' : 'own',
    )
    const results = chunked.length === 0 ? [] : await call(() => deleteChunked(ports, chunked))
    for (const batch of batchesOf(own)) results.push(...(await call(caller => commit(ports, batch, caller))))
    outcomes.push(...results.filter(result => result !== 'changed'))
    pending = [...chunked, ...own].filter((_, at) => results[at] === 'changed').map(({ name }) => name)
  }
  return [...outcomes, ...pending.map(() => 'running' as const)]
}

/** It needs no space, unlike a promotion. A job is deleted only if it is still waiting, or still completed. */
async function deleteChunked(
  { journals }: DeletionPorts,
  candidates: readonly Candidate[],
): Promise<(DeletionOutcome | 'changed')[]> {
  const jobs = candidates.map(({ name, journal }) => ({
    ...(placeOf(name.key) as ChunkPlace),
    isWaiting: !isTerminal(journal),
  }))
  const deletions = Array.from(
    Map.groupBy(jobs, ({ chunkKey }) => chunkKey),
    async ([chunkKey, own]) => {
      const { deleted } = await journals.changeChunk(chunkKey, { deleted: own })
      return own.filter(({ position }) => deleted.includes(position))
    },
  )
  const deleted = new Set((await Promise.all(deletions)).flat())
  return jobs.map(job => (deleted.has(job) ? 'deleted' : 'changed'))
}

function* batchesOf(candidates: readonly Candidate[]): Generator<readonly Candidate[]> {
  let [start, bytes] = [0, 0]
  for (const [at, { row }] of candidates.entries()) {
    const size = storedSizeOf(row)
    if (at > start && bytes + size > maxBatchBytes) {
      yield candidates.slice(start, at)
      start = at
      bytes = 0
    }
    bytes += size
  }
  if (start < candidates.length) yield candidates.slice(start)
}

async function readRuns<Name extends RunName>(
  { store, journals }: DeletionPorts,
  names: readonly Name[],
  caller: Caller,
): Promise<Candidate<Name>[]> {
  // Separate reads share requests as far as their size permits.
  const found = await Promise.all(
    names.map(({ type, key }) =>
      store.readRows(
        rowsOfRun(type, key)
          .slice(0, 2)
          .map(row => ({ keyspace, key: row })),
        caller,
      ),
    ),
  )
  return names.flatMap((name, at) => {
    const { row: key, group } = journals.locate(name)
    const [{ value, version }, head] = found[at] as [Found, Found?]
    const row = (version === 0 ? head?.value : value) as unknown as Row
    const journal = version === 0 ? chunkedJournal(name.type, name.key, row) : group.journals.decode(key, row)
    return journal === undefined ? [] : { name, key, version, row, journal }
  })
}

/** The compensations of a workflow are in its history. The version of its row also covers that collection. */
async function examine(ports: DeletionPorts, { name, journal }: Candidate): Promise<Obstacle | undefined> {
  const obstacle = obstacleOf(journal, ports.registry.runTypes.get(name.type)?.specs)
  if (obstacle !== undefined || !isWorkflow(journal) || isTerminal(journal)) return obstacle
  for await (const entry of ports.histories.entries(name, journal, 0))
    if (owesCompensation(entry)) return 'compensation'
  return undefined
}

/** Deletes the candidates that still have the version that was examined. */
async function commit(
  { store, journals }: DeletionPorts,
  candidates: readonly Candidate[],
  caller: Caller,
): Promise<(DeletionOutcome | 'changed')[]> {
  const read = async (keys: readonly string[], claimed: PrefetchedRows): Promise<readonly Found[]> => {
    const rows = keys.map(key => ({ keyspace, key }))
    return foundIn(claimed, rows) ?? (rows.length === 0 ? [] : store.read(rows, caller))
  }
  const groupOf = ({ name }: Candidate) => journals.locate(name).group
  for (const group of new Set(candidates.map(groupOf))) await group.timeFor(undefined, caller)
  let isRepeated = false
  const attempt = async (claimed: PrefetchedRows): Promise<Attempt<(DeletionOutcome | 'changed')[]>> => {
    const keys = candidates.map(({ key }) => key)
    const current = isRepeated ? await read(keys, claimed) : candidates
    isRepeated = true
    const result = candidates.map((run, at) => (current[at]?.version === run.version ? 'deleted' : 'changed'))
    const operations = candidates
      .filter((_, at) => result[at] === 'deleted')
      .flatMap(run => deletionOf(run, groupOf(run).now().earliestMs))
    return { result, operations }
  }
  // The runs may be in several groups, and such a commit cannot share a transaction with other calls.
  const committer: Committer = {
    ...store.committer(caller),
    commit: (operations, hasClaims) => store.commitAlone(operations, caller, hasClaims),
  }
  return untilCommitted(attempt, committer)
}

function deletionOf({ name, key, version, row }: Candidate, nowMs: number): Operation[] {
  const markers = Object.entries(row.collections ?? {}).map(([field, head]) =>
    garbageMarker({ type: name.type, key: name.key, field }, head, nowMs),
  )
  return [{ op: 'delete', keyspace, key, version }, ...markers]
}
