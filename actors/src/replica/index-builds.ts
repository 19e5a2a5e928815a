/** Schedules the steps that build and delete indexes, within the budgets for memory (RP24) and disk space (RP64). */
import { activitiesOf, type Outbox } from '@synod/runtime/protocol'
import type { StateMachine } from '../replicated/state-machine.ts'
import { backfillStep } from '../replicated/store/index-backfill.ts'
import type { Index } from '../replicated/store/indexes.ts'
import { checkpointWhenDue, exceedsDirtyBudget } from './checkpoint.ts'
import { checkpointDiskBytes } from './disk-pressure.ts'
import type { ReplicaState } from './state.ts'

const activity = 'index build'
const delayMs = { building: 1, background: 20, paused: 1_000 }
/** The rest of the dirty budget is reserved for commands. */
const dirtyShare = 0.6

export function backfill(state: ReplicaState, machine: StateMachine, out: Outbox): void {
  const { store } = state.host
  const mustWait = exceedsDirtyBudget(state, dirtyShare) || state.unwritable !== undefined
  const status = mustWait ? 'background' : backfillStep(store, building => admit(state, building))
  if (!store.indexes?.all.some(index => index.backfill)) activitiesOf(state.files).release(activity)
  if (status === 'idle') return
  checkpointWhenDue(state, machine, out)
  out.setTimer('backfill', delayMs[status])
}

/** The indexes that may advance. Listing and timers need the built-in ones, which are pure, so those may use more space. */
function admit(state: ReplicaState, building: readonly Index[]): readonly Index[] {
  const work = activitiesOf(state.files)
  const { tables } = state.host.store
  work.progress(activity, {
    done: building.reduce((sum, { backfill }) => sum + (backfill?.rows ?? 0), 0),
    total: building.reduce((sum, { definition }) => sum + (tables.get(definition.table)?.size ?? 0), 0),
    unit: 'rows',
  })
  const diskBytes = Math.max(1, checkpointDiskBytes(state))
  if (work.reserve(activity, { diskBytes })) return building
  const builtIn = building.filter(({ definition }) => definition.pure)
  return builtIn.length > 0 && work.reserve(activity, { diskBytes, priority: 'recovery' }) ? builtIn : []
}
