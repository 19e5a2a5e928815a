/** Usage: burst.ts FOLDER KIND COUNT. Starts all calls at once, and prints how they ended and what was stored. */
import { actor, join, saga, Unavailable } from '../../../library/src/index.ts'

const [data = '', kind = '', count] = process.argv.slice(2)
const Counter = actor({
  type: 'counters',
  state: () => ({ n: 0 }),
  on: { add: (counter, _note: string) => ++counter.n },
})
const Ledger = actor({
  type: 'ledgers',
  state: () => ({ lines: [] as { at: number; text: string }[] }),
  on: {
    extend(ledger, length: number) {
      for (let at = 0; at < length; at++) ledger.lines.push({ at, text: `line ${at} `.repeat(4) })
    },
  },
})
const Job = saga({
  type: 'jobs',
  steps: {
    prepare: { call: async () => 1 },
    add: { call: ({ key }: { key: string }): Promise<number> => app.get(Counter, key).add('') },
  },
})
const app = await join({ actors: [Counter, Ledger], runs: [Job], data, deadlineMs: 600_000 })
const kinds: Record<string, (key: string) => Promise<unknown>> = {
  methods: key => app.get(Counter, key).add(''),
  'methods beside 25 MB of other objects': key => app.get(Counter, key).add(''),
  'large arguments': key => app.get(Counter, key).add(Buffer.alloc(50_000, key).toString()),
  transactions: key => app.once(key, tx => tx.get(Counter, key).add('')),
  'transactions on large states': key =>
    app.transaction(async tx => {
      await tx.get(Ledger, key).extend(1)
      await tx.get(Counter, key).add('')
    }),
  sagas: key => app.run(Job, key, { key }),
}
await app.get(Counter, 'warm-up').add('')
if (kind.endsWith('large states'))
  for (let at = 0; at < Number(count); at++) await app.get(Ledger, `k/${at}`).extend(2_800)
const ownObjects = Array.from({ length: kind.includes('25 MB') ? 25 : 0 }, () => new Array(1 << 17).fill(0.5))
const results = await Promise.allSettled(
  Array.from({ length: Number(count) }, (_, at) => kinds[kind]?.(`k/${at}`)),
)
let served = 0
for (const result of results) {
  if (result.status === 'fulfilled') served += 1
  else if (!(result.reason instanceof Unavailable)) throw result.reason
}
let stored = 0
for (let page = await app.list(Counter, 'k/', { limit: 1_000 }); page.length > 0; ) {
  stored += page.length
  page = await app.list(Counter, 'k/', { limit: 1_000, after: page.at(-1)?.key })
}
console.log(JSON.stringify({ served, stored, ownMegabytes: ownObjects.length }))
await app.leave()
