/** The workflows of the model, and planted bugs that wrap the state machine. The model supplies the effects of the steps. */

import type { Saga } from '../journal/definition.ts'
import type { RunEffects, RunEvent } from '../journal/events.ts'
import type { Journal } from '../journal/journal.ts'
import { transition } from '../journal/transitions.ts'
import { queue } from '../queues/model/definition.ts'
import { type WorkflowContext, workflow } from './model/definition.ts'
import type { Action } from './model/state.ts'
import type { Scenario } from './world-search.fixture.ts'

const effect = (): void => undefined
const undoable = { undo: effect }

function define(run: (ctx: WorkflowContext, args: { seen?: unknown[] }) => Promise<unknown>): Saga {
  return workflow({ type: 'runs', run })
}

const order = {
  workflow: define(async ctx => {
    await ctx.transaction('hold', effect, undoable)
    await ctx.step('charge', effect, undoable)
  }),
  effects: ['hold#1', 'charge#1'],
}

const parallel = {
  workflow: define(async ctx => {
    await Promise.all([ctx.step('charge', effect, undoable), ctx.step('mail', effect, { maxAttempts: 1 })])
    await ctx.transaction('ship', effect)
  }),
  effects: ['charge#1', 'mail#1', 'ship#1'],
  permanent: ['mail#1', 'ship#1'],
}

const votes = {
  workflow: define(async (ctx, { seen }) => {
    if (seen !== undefined) return [...seen, (await ctx.receive('vote', { timeoutMs: 1 })) ?? []].flat()
    const first = await Promise.race([ctx.receive('vote'), ctx.sleep(1)])
    return ctx.continueAs({ seen: first === undefined ? [] : [first] })
  }),
  effects: [],
}

const Packing = workflow({ type: 'packing', run: async () => undefined })
const parent = {
  workflow: define(async ctx => {
    await Promise.all([ctx.transaction('hold', effect, undoable), ctx.child('pack', Packing, {})])
  }),
  effects: ['hold#1'],
}

const payments = queue({ name: 'payments' })
const race = {
  workflow: define(ctx =>
    Promise.race([ctx.step('charge', effect, { ...undoable, queue: payments }), ctx.sleep(1)]),
  ),
  effects: [],
}

export const smallScenarios = {
  takeover: {
    ...order,
    bounds: { pause: 1, cancel: 1 },
    goals: [
      'completed',
      'refunded',
      'two workers run a call',
      'two workers have a batch',
      'a call in doubt is resolved',
    ],
  },
  duplicate: { ...order, bounds: { duplicate: 1, error: 1 }, goals: ['completed', 'suspended'] },
  restart: { ...order, bounds: { cancel: 1, restart: 1 }, goals: ['completed with a new key'] },
  parallel: {
    ...parallel,
    bounds: { crash: 1 },
    goals: ['completed', 'refunded', 'one lease has two calls'],
  },
  signals: {
    ...votes,
    bounds: { signal: 2 },
    goals: [
      'suspended',
      'a signal follows its timeout',
      'a signal is left over',
      'a signal outlives continueAs',
    ],
  },
  child: {
    ...parent,
    bounds: { cancel: 1 },
    goals: ['completed', 'refunded', 'suspended', 'the child is cancelled'],
  },
  race: { ...race, bounds: { error: 1 }, goals: ['completed', 'suspended'] },
} as const satisfies Record<string, Scenario>

export const largeScenarios = {
  takeover: { ...smallScenarios.takeover, bounds: { pause: 1, duplicate: 1, cancel: 1 } },
  restart: { ...smallScenarios.restart, bounds: { crash: 1, reject: 1, cancel: 1, restart: 1 } },
  parallel: { ...smallScenarios.parallel, bounds: { pause: 1, reject: 1 } },
  signals: { ...smallScenarios.signals, bounds: { signal: 2, pause: 1 } },
  child: { ...smallScenarios.child, bounds: { pause: 1, reject: 1, cancel: 1 } },
  race: { ...smallScenarios.race, bounds: { pause: 1, cancel: 1 } },
} as const satisfies Record<string, Scenario>

type Bug = typeof transition

function overridingBatch(fields: (journal: Journal) => object): Bug {
  return (journal, event, out) =>
    transition(journal, event.type === 'advance' ? { ...event, ...fields(journal) } : event, out)
}

function replacingActions(replace: (action: Action) => Action | Action[]): Bug {
  return (journal, event, out) =>
    transition(
      journal,
      event.type === 'advance' ? { ...event, actions: event.actions.flatMap(replace) } : event,
      out,
    )
}

/** Runs after each accepted event or action of this type. */
function after(
  type: RunEvent['type'] | Action['type'],
  change: (journal: Journal, out: RunEffects) => unknown,
): Bug {
  return (journal, event, out) => {
    const isAccepted = transition(journal, event, out)
    const parts = event.type === 'advance' ? event.actions : [event]
    if (isAccepted && parts.some(part => part.type === type)) change(journal, out)
    return isAccepted
  }
}

/** With the scenario that finds each, and the start of the rule that it breaks. */
export const workflowBugs: Readonly<Record<string, readonly [keyof typeof smallScenarios, string, Bug]>> = {
  noFencing: [
    'takeover',
    'WF2 only',
    overridingBatch(({ lease, attempt }) => ({ owner: lease?.owner ?? '', attempt })),
  ],
  failureIgnored: [
    'takeover',
    'WF2 a failed',
    overridingBatch(({ failure }) => ({ hasFailed: failure !== null })),
  ],
  sequenceIgnored: [
    'duplicate',
    'WF6 an operation',
    overridingBatch(({ workflow }) => ({ sequence: workflow?.sequence })),
  ],
  lostAttemptNotCounted: [
    'parallel',
    'WF6 a call',
    after('claim', ({ workflow }) => {
      for (const operation of workflow?.open ?? []) delete operation.failures
    }),
  ],
  restartKeepsKey: [
    'restart',
    'WF6 completed',
    replacingActions(action =>
      action.type === 'open' ? { ...action, operation: { ...action.operation, generation: 0 } } : action,
    ),
  ],
  suspendIgnoresOutcomes: [
    'child',
    'WF7',
    after('suspend', ({ steps: [body] }, out) => {
      if (body !== undefined) body.state = 'waiting'
      out.cancelTimer('wake')
    }),
  ],
  backoffHasNoTimer: ['duplicate', 'WF7', after('failed', (_journal, out) => out.cancelTimer('wait'))],
  unseenSignalLost: ['signals', 'WF8', replacingActions(action => (action.type === 'drop' ? [] : action))],
  inboxReversed: [
    'signals',
    'WF8',
    after('signal', journal => Object.assign(journal, { signals: journal.signals?.toReversed() })),
  ],
  parentNotNotified: ['child', 'WF9', after('succeeded', journal => delete journal.parent)],
  endsDuringCall: [
    'race',
    'WF11',
    replacingActions(action =>
      action.type === 'close' ? [action, { type: 'complete', result: undefined }] : action,
    ),
  ],
  childNotAwaited: [
    'child',
    'WF12 compensation waits',
    after('cancel', ({ workflow }) => workflow?.open.splice(0)),
  ],
  blindRefund: [
    'parallel',
    'WF12 no refund',
    replacingActions(action =>
      action.type === 'unwind'
        ? { ...action, steps: action.steps.map(step => ({ ...step, state: 'done' as const })) }
        : action,
    ),
  ],
  callInDoubtForgotten: [
    'parallel',
    'WF12 compensated',
    replacingActions(action =>
      action.type === 'unwind'
        ? { ...action, steps: action.steps.filter(({ state }) => state === 'done') }
        : action,
    ),
  ],
}
