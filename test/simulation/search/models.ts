/** The models that can be searched. */

import type { SearchModel } from '@synod/runtime/simulation'
import { commitBugs } from './commit-groups.ts'
import { commitModel, conflictModel } from './commit-model.ts'
import { paxosModel, slowCommitModel } from './paxos-model.ts'
import { queryBugs } from './query-members.ts'
import { type QueryModelName, queryModel, queryScenarios } from './query-model.ts'
import { readBugs, readModel } from './read-model.ts'
import { sagaBugs } from './saga-bugs.ts'
import { type SagaModelName, sagaModel, sagaScenarios } from './saga-model.ts'

export interface ModelEntry {
  readonly name: string
  /** The number of steps within which every goal is reached. */
  readonly depth: number
  readonly planted: readonly string[]
  readonly build: (planted?: string) => SearchModel<unknown>
}

/** Hides the type of the model's ghost data. The search passes the ghost only to the model itself. */
function entry<Ghost>(
  name: string,
  depth: number,
  planted: readonly string[],
  build: (planted?: string) => SearchModel<Ghost>,
): ModelEntry {
  return { name, depth, planted, build: bug => build(bug) as unknown as SearchModel<unknown> }
}

const paxosBugs = [
  'roundNotSaved',
  'promiseNotSaved',
  'acceptedNotSaved',
  'promiseNotKept',
  'promisesIgnored',
  'quorumOneShort',
]

export const models: readonly ModelEntry[] = [
  entry('paxos', 6, paxosBugs, paxosModel),
  entry('slow-commit', 6, ['acceptedBypassesGate', 'promiseBypassesGate'], slowCommitModel),
  entry('reads', 7, readBugs, readModel),
  ...Object.entries(queryScenarios).map(([name, { depth }]) =>
    entry(name, depth, queryBugs, bug => queryModel(name as QueryModelName, bug)),
  ),
  entry('commit', 8, commitBugs, commitModel),
  entry('conflict', 8, commitBugs, conflictModel),
  // These are finite, and end before this depth.
  ...Object.keys(sagaScenarios).map(name =>
    entry(name, 100, Object.keys(sagaBugs), bug => sagaModel(name as SagaModelName, bug)),
  ),
]
