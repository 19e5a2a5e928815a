/** All views by name. The pages import this file for its types only. */

import { commandLine, load, messages, stories } from '../actions/actions.view.ts'
import { actor, rows } from '../actors/actor.view.ts'
import { actors } from '../actors/actors.view.ts'
import { sagas } from '../actors/sagas.view.ts'
import { overview } from '../cluster/overview.view.ts'
import { traceLosses } from '../collector/losses.view.ts'
import {
  actorTypes,
  entries,
  indexes,
  keys,
  keyspaces,
  matches,
  storedActor,
  storedValue,
} from '../data/data.view.ts'
import { functions } from '../functions/functions.view.ts'
import { workers } from '../functions/workers.view.ts'
import { heat } from '../groups/heat.view.ts'
import { log } from '../groups/log.view.ts'
import { shards } from '../groups/shards.view.ts'
import { slot } from '../groups/slot.view.ts'
import { versions } from '../groups/versions.view.ts'
import { past } from '../history/past.view.ts'
import { closeup } from '../history/time-slice.view.ts'
import { incidents } from '../incidents/incidents.view.ts'
import { nodeHistory, nodeLog, nodes } from '../nodes/nodes.view.ts'
import { beside } from '../requests/beside.view.ts'
import { dots } from '../requests/dots.view.ts'
import { story } from '../requests/request-trace.view.ts'
import { requests } from '../requests/requests.view.ts'
import { runTrace } from '../requests/run-trace.view.ts'
import { trace } from '../requests/trace.view.ts'
import { search } from '../search/search.view.ts'
import { transactions } from '../transactions/transactions.view.ts'
import { queueDrain, queues, run, runCounts, runs } from '../workflows/workflows.view.ts'
import type { View } from './view.ts'

export const views = {
  actor,
  rows,
  actors,
  actorTypes,
  beside,
  closeup,
  commandLine,
  dots,
  entries,
  functions,
  heat,
  incidents,
  indexes,
  keys,
  keyspaces,
  load,
  log,
  matches,
  messages,
  nodeHistory,
  nodeLog,
  nodes,
  overview,
  past,
  queues,
  queueDrain,
  runCounts,
  runTrace,
  requests,
  run,
  runs,
  sagas,
  search,
  shards,
  slot,
  storedActor,
  storedValue,
  stories,
  story,
  trace,
  traceLosses,
  transactions,
  versions,
  workers,
}

export type Views = typeof views
export type ViewName = keyof Views & string
export type QueryOf<Name extends ViewName> = Views[Name] extends View<infer Query, object> ? Query : never
export type ValueOf<Name extends ViewName> =
  Views[Name] extends View<infer _Query, infer Value> ? Value : never
