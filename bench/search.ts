/** Ranked word search, compared with `tsvector` and GIN in PostgreSQL. Texts have 80 words, in Zipf's distribution. */
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import pg from 'pg'
import { removeFolder } from '../cluster/src/launcher/temp-resources.ts'
import { adminToken } from '../cluster/src/node/http/auth/access.ts'
import { type Application, actor, connect, join } from '../library/src/index.ts'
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
const warmUpSeconds = 4
const batchRows = 500

const rooms = 100
const myRooms = Array.from({ length: 10 }, (_, at) => 7 * at)

const Text = actor({
  type: 'texts',
  state: () => ({ body: '', room: 0 }),
  search: { text: { fields: { body: 1 }, filters: ['room'] } },
})

const schema = `
  create table texts (
    id int primary key, body text, room int generated always as (id % ${rooms}) stored,
    words tsvector generated always as (to_tsvector('simple', body)) stored);
  create index on texts using gin (words);
  create index on texts (room);`
const insert = 'insert into texts select * from unnest($1::int[], $2::text[])'
const select = (condition: string): string => `select id, body, room from texts
  where words @@ to_tsquery('simple', $1) ${condition} order by ts_rank(words, to_tsquery('simple', $1)) desc limit 20`

/** By rank, from 1. The multiplication spreads the first letters. */
function word(rank: number): string {
  return [...(Math.imul(rank, 0x9e3779b1) >>> 0).toString(26)]
    .reverse()
    .join('')
    .replace(/\d/g, digit => 'qrstuvwxyz'.charAt(Number(digit)))
}

interface Search {
  readonly text: string
  readonly room?: readonly number[]
}

const queries = {
  'a common word': { text: word(4) },
  'two common words': { text: `${word(4)} ${word(9)}` },
  'a rare word': { text: word(5_000) },
  'a very rare word': { text: word(45_000) },
  'one letter': { text: word(4).charAt(0) },
  'a common word, with where': { text: word(4), room: myRooms },
  'a rare word, with where': { text: word(5_000), room: myRooms },
} satisfies Record<string, Search>

interface Side {
  readonly name: string
  search(query: Search): Promise<unknown>
  count: number
  ms: number
}

export async function benchSearch({ seconds, progress }: BenchOptions): Promise<BenchReport> {
  const data = scratchFolder('search')
  const [secret, server] = [randomUUID(), createServer()]
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`
  const shared = { actors: [Text], deadlineMs: 60_000 }
  const app = await join({ ...shared, name: 'a', members: { a: address }, secret, server, data })
  await app.ready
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
            Promise.all(
              ids.map((id, at) =>
                tx.get(Text, `${prefix}${id}`).create({ body: bodies[at] ?? '', room: id % rooms }),
              ),
            ),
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
      await app.search(Text, 'text', prefix, queries['a common word'].text)
      values.push({ what: `${texts}: build and first search`, ours: performance.now() - startMs, unit: 'ms' })
      const measure = async (caller: Application, suffix: string): Promise<void> => {
        await load(synodSide(caller, prefix), queries['a rare word'], warmUpSeconds)
        for (const [what, query] of Object.entries(queries)) {
          const sides = (): Side[] => [
            synodSide(caller, prefix),
            ...(peer && compared ? [postgresSide(peer.name, compared)] : []),
          ]
          const run = (one: Side, roundSeconds: number): Promise<void> => load(one, query, roundSeconds)
          for (const { search } of sides()) await search(query)
          const [ours, theirs] = (await interleaveRounds(sides(), seconds, run)).map(
            ({ name, count, ms }) => ({ name, rate: (1_000 * count) / ms }),
          )
          figures.push({
            what: `${texts}: ${what}${suffix}`,
            ours: { rate: ours?.rate ?? 0 },
            ...(theirs && { peer: theirs, floor: { ratio: what === 'a common word' ? 2 : 1 } }),
          })
        }
      }
      await measure(app, '')
      delays.disable()
      values.push({ what: `${texts}: longest stall`, ours: delays.max / 1e6, unit: 'ms', goal: 50 })
      if (size !== comparedSize) continue
      const client = await connect({ ...shared, urls: [`http://${address}`], token: adminToken(secret) })
      await client
        .prepareSearch(Text, 'text', prefix)
        .then(() => measure(client, ', through connect'))
        .finally(() => client.close())
    }
    return {
      bench: 'search',
      title: 'the best 20 hits with their texts, one process with one caller',
      figures,
      values,
      notes: [
        peer ? 'both systems treat the last word as a prefix' : missingPostgres,
        `where selects ${myRooms.length} of ${rooms} rooms; only Synod also counts the matches`,
        'through connect, the member shares the thread of the client',
        'a stall is a delay of the event loop during the build or the searches',
      ],
    }
  } finally {
    await Promise.all([pool?.end(), app.leave()])
    server.close()
    peer?.stop()
    removeFolder(data)
  }
}

function synodSide(app: Application, prefix: string): Side {
  const search: Side['search'] = ({ text, room }) =>
    app.search(Text, 'text', prefix, text, { where: room ? { room } : {} })
  return { name: 'Synod', search, count: 0, ms: 0 }
}

function postgresSide(name: string, pool: pg.Pool): Side {
  const search: Side['search'] = ({ text, room }) => {
    const words = `${text.replaceAll(' ', ' & ')}:*`
    return room ? pool.query(select('and room = any($2)'), [words, room]) : pool.query(select(''), [words])
  }
  return { name, search, count: 0, ms: 0 }
}

async function load(one: Side, query: Search, seconds: number): Promise<void> {
  const startMs = performance.now()
  for (; performance.now() < startMs + 1_000 * seconds; one.count++) await one.search(query)
  one.ms += performance.now() - startMs
}
