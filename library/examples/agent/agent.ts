/** An agent: it calls a model in a loop, runs the tools that the model requests, and pays for each turn. */
import { actor, Impossible, queue, type Workflow, type WorkflowContext, workflow } from 'synod'
import { z } from 'zod'

export interface Message {
  readonly role: 'user' | 'assistant' | 'tool'
  readonly text: string
}

const ToolCall = z.object({ tool: z.enum(['search', 'sendMail']), input: z.string() })
export type ToolCall = z.infer<typeof ToolCall>

export interface Reply {
  readonly text: string
  readonly calls: readonly ToolCall[]
}

export interface CallOptions {
  /** The same in every attempt. A tool with side effects must deduplicate by it. */
  readonly idempotencyKey: string
  readonly signal: AbortSignal
}

export type Model = (
  messages: readonly Message[],
  options: CallOptions & { onToken(token: string): Promise<void> },
) => Promise<Reply>
export type Tools = Record<ToolCall['tool'], (input: string, options: CallOptions) => Promise<string>>

/** A value in the stream of a run. */
const AgentEvent = z.union([
  z.object({ token: z.string() }),
  z.object({ approvalId: z.string(), call: ToolCall }),
])
type AgentEvent = z.infer<typeof AgentEvent>

interface Task {
  readonly tenant: string
  readonly prompt: string
}

export const Decision = z.object({ approvalId: z.uuid(), approved: z.boolean() })
type Signals = { decision: z.infer<typeof Decision> }
export type AgentWorkflow = Workflow<Task, string, Signals, AgentEvent>

export const initialCredits = 10
const dayMs = 86_400_000

export const Budget = actor({
  type: 'budgets',
  state: () => ({ credits: initialCredits }),
  on: {
    get: ({ credits }) => ({ credits }),
    debit(budget) {
      if (budget.credits === 0) throw new Impossible('the budget is exhausted')
      budget.credits -= 1
    },
  },
})

const Models = queue({ name: 'models', concurrency: 20, perKey: { concurrency: 2 } })

export function agentWith(model: Model, tools: Tools, approvalTimeoutMs: number = dayMs): AgentWorkflow {
  return workflow({
    type: 'agents',
    signals: { decision: Decision },
    emits: AgentEvent,
    async run(ctx, { tenant, prompt }: Task) {
      const messages: Message[] = [{ role: 'user', text: prompt }]
      for (;;) {
        // It commits with the run's history, so a crash never debits a turn twice.
        await ctx.transaction('debit', tx => tx.get(Budget, tenant).debit())
        const { text, calls } = await ctx.step(
          'model',
          ({ idempotencyKey, signal, emit }) =>
            model(messages, { idempotencyKey, signal, onToken: token => emit({ token }) }),
          { queue: Models, queueKey: tenant },
        )
        if (calls.length === 0) return text
        messages.push({ role: 'assistant', text })
        for (const call of calls) {
          const isAllowed = call.tool === 'search' || (await askApproval(ctx, call, approvalTimeoutMs))
          const result = isAllowed
            ? await ctx.step(call.tool, options => tools[call.tool](call.input, options))
            : 'not approved'
          messages.push({ role: 'tool', text: result })
        }
      }
    },
  })
}

/** The ID keeps a late or repeated decision from approving another call. */
async function askApproval(
  ctx: WorkflowContext<Signals, AgentEvent>,
  call: ToolCall,
  timeoutMs: number,
): Promise<boolean> {
  const approvalId = ctx.uuid()
  // The step records the deadline, so that a restart does not depend on the time.
  const at = await ctx.step('ask', async ({ emit }) => {
    await emit({ approvalId, call })
    return ctx.now() + timeoutMs
  })
  for (;;) {
    const decision = await ctx.receive('decision', { at })
    if (decision === undefined) return false
    if (decision.approvalId === approvalId) return decision.approved
  }
}
