/** A client for the terminal: `node ask.ts PROMPT`. A page would render the same query. */
import { createInterface } from 'node:readline'
import { createClient } from 'synod/browser'
import type { Api } from './api.ts'

const client = createClient<Api>({ url: `http://127.0.0.1:${process.env.PORT ?? 3000}/live`, token: 'acme' })
const id = crypto.randomUUID()
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]()
const asked = new Set<string>()
let shown = ''

async function decide(approvalId: string): Promise<void> {
  asked.add(approvalId)
  const { value: answer } = await answers.next()
  await client.decide({ id, decision: { approvalId, approved: answer === 'y' } })
}

await client.start({ id, prompt: process.argv[2] ?? 'paxos' })
client.conversation.subscribe(id, async ({ data, error }) => {
  if (error !== undefined) throw error
  if (data === undefined) return
  const text = data.steps
    .map(({ values }) =>
      values.map(one => ('token' in one ? one.token : `Allow ${one.call.tool}? [y/n] `)).join(''),
    )
    .join('\n')
  // A step that runs again replaces its text, which a terminal cannot take back.
  process.stdout.write(text.startsWith(shown) ? text.slice(shown.length) : ` (interrupted)\n${text}`)
  shown = text
  for (const one of data.steps.flatMap(({ values }) => values))
    if ('approvalId' in one && !asked.has(one.approvalId)) await decide(one.approvalId)
  if (data.phase !== 'completed' && data.phase !== 'failed') return
  console.log(`\n${data.error ?? data.phase}; ${await client.credits.read()} credits are left`)
  process.exit()
})
