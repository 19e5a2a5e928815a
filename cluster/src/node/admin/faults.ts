/** `/admin/faults`: what is broken in a node. The route is absent unless the node was started with faults. */
import { type NodeFaultRule, type NodeFaults, type RunningNode, slowestDiskMs } from '@synod/runtime/host'
import { type Json, nodeId } from '@synod/runtime/protocol'
import { Hono } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { HttpProblem, problem } from '../gateway/problem.ts'
import { handledTypeSchema, messageTypeSchema } from './message-type.ts'

const node = z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$/, 'is not a node name')
const id = z.string().min(1).max(128)
/** Counted from now. Without it, the rule never ends. */
const durationMs = z.number().positive().optional()

const messageRule = z.strictObject({
  id,
  from: node.optional(),
  to: node.optional(),
  messageType: messageTypeSchema.optional(),
  action: z.enum(['drop', 'delay', 'duplicate', 'reorder', 'cut']),
  probability: z.number().min(0).max(1).default(1),
  delayMs: z.number().min(0).max(600_000).default(0),
  jitterMs: z.number().min(0).max(600_000).default(0),
  seed: z.int().default(1),
  durationMs,
})

const diskMs = z.number().min(0).max(slowestDiskMs)
/** The commits of a node take longer. */
export const slowDisk = { delayMs: diskMs, jitterMs: diskMs.default(0), seed: z.int().default(1), durationMs }

/** A node dies when it handles a message. */
export const crashStep = {
  messageType: handledTypeSchema,
  group: z.string().min(1).max(128).optional(),
  count: z.int().min(1).default(1),
  when: z.enum(['before', 'handled', 'committed']).default('before'),
}

const ruleSchema = z.discriminatedUnion('action', [
  messageRule,
  z.strictObject({ id, action: z.literal('slow-disk'), ...slowDisk }),
  z.strictObject({ id, action: z.literal('crash'), ...crashStep }),
])
export type FaultRequest = z.input<typeof ruleSchema>

/** The variable with the faults that a node has from its start on, as the launcher sets it. */
const firstFaultsVariable = 'SYNOD_FAULTS'

export function withFirstFaults(rules: readonly FaultRequest[]): Readonly<Record<string, string>> {
  return rules.length === 0 ? {} : { [firstFaultsVariable]: JSON.stringify(rules) }
}

export function firstFaults(environment: NodeJS.ProcessEnv, nowMs: number): readonly NodeFaultRule[] {
  return faultRules(JSON.parse(environment[firstFaultsVariable] ?? '[]'), nowMs)
}

export function faultRules(requests: unknown, nowMs: number): readonly NodeFaultRule[] {
  return parse(z.array(ruleSchema), requests).map(rule => ruleOf(rule, nowMs))
}

export type FaultyNode = Pick<RunningNode, 'faults' | 'note'>

type FaultEnv = { Variables: { faults: NodeFaults } }

export function faultRoutes(node: FaultyNode, monotonicMs: () => number): Hono<FaultEnv> {
  const app = new Hono<FaultEnv>()
  app.use(async (c, next) => {
    // A node that waits with an older folder gets its faults later (LV14).
    const { faults } = node
    if (faults === undefined)
      return problem(
        c,
        404,
        'no-such-route',
        'fault injection is disabled: start the node with --faults to enable it',
      )
    c.set('faults', faults)
    return next()
  })
  app.get('/', c => c.json(c.var.faults.rules()))
  app.post('/', async c => {
    const rule = parse(ruleSchema, await jsonBody(c))
    explained(() => c.var.faults.add(ruleOf(rule, monotonicMs())))
    node.note('fault', defined(rule))
    return c.json(c.var.faults.rules())
  })
  app.put('/', async c => {
    const rules = parse(z.array(ruleSchema), await jsonBody(c))
    explained(() => c.var.faults.replace(rules.map(rule => ruleOf(rule, monotonicMs()))))
    return c.json(c.var.faults.rules())
  })
  app.delete('/', c => {
    for (const { id } of c.var.faults.rules()) node.note('fault over', { id })
    c.var.faults.clear()
    return c.json([])
  })
  app.delete('/:id', c => {
    const id = c.req.param('id')
    if (!c.var.faults.remove(id)) return problem(c, 404, 'not-found', `there is no fault ${id}`)
    node.note('fault over', { id })
    return c.json(c.var.faults.rules())
  })
  return app
}

/** Tells the client why a rule is impossible. */
function explained(change: () => void): void {
  try {
    change()
  } catch (error) {
    if (!(error instanceof RangeError)) throw error
    throw new HttpProblem(error.message)
  }
}

function defined(rule: z.output<typeof ruleSchema>): Readonly<Record<string, Json>> {
  return Object.fromEntries(
    Object.entries(rule).flatMap(([name, value]) => (value === undefined ? [] : [[name, value]])),
  )
}

function ruleOf(request: z.output<typeof ruleSchema>, nowMs: number): NodeFaultRule {
  if (request.action === 'crash') {
    const { group, ...rest } = request
    return group === undefined ? rest : { ...rest, group }
  }
  const { durationMs, ...lasting } = request
  const end = durationMs === undefined ? {} : { endsAt: nowMs + durationMs }
  if (lasting.action === 'slow-disk') return { ...lasting, ...end }
  const { from, to, messageType, ...rest } = lasting
  return {
    ...rest,
    ...(from !== undefined && { from: nodeId(from) }),
    ...(to !== undefined && { to: nodeId(to) }),
    ...(messageType === undefined ? {} : { messageType }),
    ...end,
  }
}
