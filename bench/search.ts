/** Ranked word search, compared with `tsvector` and GIN in PostgreSQL. Texts have 80 words, in Zipf's distribution. */
import { monitorEventLoopDelay } from 'node:perf_hooks'
import pg from 'pg'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { actor, join } from '../library/src/index.ts'
import type { BenchReport, Figure } from './figures/figure.ts'
import type { Value } from './figures/value.ts'
import { scratchFolder } from './harness/cleanup.ts'
import { interleaveRounds } from './harness/interleave.ts'
import type { BenchOptions } from './harness/options.ts'
import { findPostgres, missingPostgres, startPostgres } from './peers/postgres.ts'

export const searchSeconds = 1

const sizes = [10_000, 30_000, 100_000]
const comparedSize = 30_000
const vocabulary = 50_000
const batchRows = 500

const Text = actor({ type: 'texts', state: () => ({ body: '' }), search: { text: { body: 1 } } })

const schema = `
  create table texts (id int primary key, body text, words tsvector generated always as (to_tsvector('simple', body)) stored);
  create index on texts using gin (words);`
const insert = 'insert into texts select * from unnest($1::int[], $2::text[])'
const select = `select id, body from texts where words @@ to_tsquery('simple', $1)
  order by ts_rank(words, to_tsquery('simple', $1)) desc limit 20`

/** By rank, from 1. The multiplication spreads the first letters. */
function word(rank: number): string {
  return [...(Math.imul(rank, 0x9e3779b1) >>> 0).toString(26)]
    .reverse()
    .join('')
    .replace(/\d/g, digit => 'qrstuvwxyz'.charAt(Number(digit)))
}

const queries = {
  'a common word': word(4),
  'two common words': `${word(4)} ${word(9)}`,
  'a rare word': word(5_000),
  'one letter': word(4).charAt(0),
}

interface Side {
  readonly name: string
  search(text: string): Promise<unknown>
  count: number
  ms: number
}

export async function benchSearch({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  const data = scratchFolder('search')
  const app = await join({ actors: [Text], data, deadlineMs: 60_000 })
  const peer = findPostgres() && (await startPostgres({ schema, users: 1, isAlone: true }))
  const pool = peer && new pg.Pool({ connectionString: peer.url, max: 1 })
  const words = Array.from({ length: vocabulary }, (_, rank) => word(rank))
  const anyText = (): string =>
    Array.from({ length: 80 }, () => words[Math.floor(vocabulary ** Math.random())]).join(' ')
  const figures: Figure[] = []
  const values: Value[] = []
  try {
    for (const size of sizes) {
      const [prefix, texts] = [`t${size}/`, `${size.toLocaleString('en-US')} texts`]
      const compared = size === comparedSize ? pool : undefined
      progress(`search: writing ${texts}`)
      for (let from = 0; from < size; from += batchRows) {
        const ids = Array.from({ length: batchRows }, (_, at) => from + at)
        const bodies = ids.map(anyText)
        await Promise.all([
          app.transaction(tx =>
            Promise.all(bodies.map((body, at) => tx.get(Text, `${prefix}${ids[at]}`).create({ body }))),
          ),
          compared?.query(insert, [ids, bodies]),
        ])
      }
      await compared?.query('vacuum analyze')
      progress(`search: ${texts}`)
      const delays = monitorEventLoopDelay({ resolution: 1 })
      delays.enable()
      const startMs = performance.now()
      await app.prepareSearch(Text, 'text', prefix)
      await app.search(Text, 'text', prefix, queries['a common word'])
      values.push({ what: `${texts}: build and first search`, ours: performance.now() - startMs, unit: 'ms' })
      for (const [what, text] of Object.entries(queries)) {
        const sides = [side('Synod', typed => app.search(Text, 'text', prefix, typed))]
        if (peer && compared)
          sides.push(side(peer.name, typed => compared.query(select, [`${typed.replaceAll(' ', ' & ')}:*`])))
        for (const { search } of sides) await search(text)
        await interleaveRounds(sides, seconds, (one, roundSeconds) => load(one, text, roundSeconds))
        const [ours, theirs] = sides.map(({ name, count, ms }) => ({ name, rate: (1_000 * count) / ms }))
        figures.push({
          what: `${texts}: ${what}`,
          ours: { rate: ours?.rate ?? 0 },
          ...(theirs && { peer: theirs }),
          ...(size === comparedSize && what === 'a common word' && { floor: { ratio: 2 } }),
        })
      }
      delays.disable()
      values.push({ what: `${texts}: longest stall`, ours: delays.max / 1e6, unit: 'ms', goal: 50 })
    }
    return {
      bench: 'search',
      title: 'the best 20 hits with their texts, one process with one caller',
      figures,
      values,
      notes: [
        peer ? 'both systems treat the last word as a prefix' : missingPostgres,
        'a stall is a delay of the event loop during the build or the searches',
      ],
    }
  } finally {
    await Promise.all([pool?.end(), app.leave()])
    peer?.stop()
    removeFolder(data)
  }
}

function side(name: string, search: Side['search']): Side {
  return { name, search, count: 0, ms: 0 }
}

async function load(one: Side, text: string, seconds: number): Promise<void> {
  const startMs = performance.now()
  for (; performance.now() < startMs + 1_000 * seconds; one.count++) await one.search(text)
  one.ms += performance.now() - startMs
}
