/** Simulates the agent with the mock model, in virtual time. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type Application, IndefiniteError, simulate, Unavailable } from 'synod'
import { expect, test } from 'vitest'
import { type AgentWorkflow, agentWith, Budget, initialCredits } from './agent.ts'
import { mockModel, mockTools } from './mocks.ts'

const mails = new Set<string>()
const tools = mockTools(key => mails.add(key))
const Agent = agentWith(mockModel(100), tools)
const Impatient = agentWith(mockModel(100), tools, 5_000)
const options = { actors: [Budget], runs: [Agent] }
const task = { tenant: 'acme', prompt: 'paxos' }

async function retry<Result>(call: () => Promise<Result>): Promise<Result> {
  for (;;) {
    try {
      return await call()
    } catch (error) {
      if (!(error instanceof Unavailable || error instanceof IndefiniteError)) throw error
      await sleep(500)
    }
  }
}

/** Starts a run, follows its stream, and decides. Resolves to the text of each turn. */
async function converse(
  app: Application,
  Agent: AgentWorkflow,
  key: string,
  decision: { approved: boolean; approvalId?: string },
): Promise<string[]> {
  const turns = new Map<string, { attempt: number; text: string }>()
  let after = -1
  await retry(() => app.transaction(tx => tx.run(Agent, key, task)))
  await retry(async () => {
    for await (const { index, step, attempt, value } of app.stream(Agent, key, { after })) {
      expect(index).toBe(after + 1)
      if ('token' in value) {
        const turn = turns.get(step)
        turns.set(step, { attempt, text: (turn?.attempt === attempt ? turn.text : '') + value.token })
      } else {
        const { approvalId } = value
        await app.transaction(tx => tx.signal(Agent, key, 'decision', { approvalId, ...decision }))
      }
      after = index
    }
  })
  return Array.from(turns.values(), ({ text }) => text)
}

test('under faults, each turn is debited once, and only approved mail is sent', { timeout: 300_000 }, () =>
  simulate(
    { ...options, seeds: Number(process.env.SEEDS ?? 3) },
    app => {
      mails.clear()
      return Promise.all([
        converse(app, Agent, 'yes', { approved: true }),
        converse(app, Agent, 'no', { approved: false }),
      ])
    },
    async (app, texts) => {
      const opening = ['I am a mock model, and will search first.', 'May I mail the result?']
      expect(texts).toEqual([
        [...opening, 'The mail was sent.'],
        [...opening, 'The mail was not approved.'],
      ])
      expect(mails.size).toBe(1)
      expect(await app.get(Budget, 'acme').get()).toEqual({ credits: initialCredits - 6 })
    },
  ),
)

test('the approval of another call is ignored, and the request expires', () =>
  simulate({ ...options, runs: [Impatient], faults: false }, async app => {
    const texts = await converse(app, Impatient, 'other', { approved: true, approvalId: crypto.randomUUID() })
    expect(texts.at(-1)).toBe('The mail was not approved.')
  }))

test('a run fails when the budget is exhausted', () =>
  simulate({ ...options, faults: false }, async app => {
    for (let left = initialCredits; left > 1; left--) await app.get(Budget, 'acme').debit()
    await expect(app.run(Agent, 'poor', task)).rejects.toThrow('the budget is exhausted')
    expect(await app.get(Budget, 'acme').get()).toEqual({ credits: 0 })
  }))
