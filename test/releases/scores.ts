/** A program with a counter, for the library of any release. It prints what each part of the API returns, as JSON. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'

type Library = typeof import('../../cluster/src/app/index.ts')
type Host = Pick<
  Awaited<ReturnType<Library['join']>>,
  'get' | 'transaction' | 'read' | 'list' | 'find' | 'watch'
>

export interface ScoresOptions {
  /** The folder with the sources of the release. */
  readonly source: string
  readonly data: string
  readonly port: number
  readonly enumerableCounters?: boolean
  readonly type?: string
  readonly join?: { readonly finalizeUpgrade?: boolean; readonly restore?: string }
  readonly backup?: string
  /** Also runs the calls through `connect` and in `simulate`. */
  readonly allHosts?: boolean
}

const options = JSON.parse(process.argv[2] ?? '') as ScoresOptions
const { source, data, port, enumerableCounters, type = 'scores' } = options
const { actor, connect, counter, join, simulate }: Library = await import(
  `${source}/cluster/src/app/index.ts`
)

function sumOf(state: object): number {
  return Object.values(state).reduce((sum, value) => sum + value, 0)
}

const Score = actor({
  type,
  ...(enumerableCounters !== undefined && { enumerableCounters }),
  state: () => ({ home: 0, away: 0, views: counter(0) }),
  index: { total: sumOf },
  on: {
    play(score) {
      Object.assign(score, { home: 1, away: 2 })
      score.views.add(100 - score.views.value)
    },
    total: score => sumOf(score),
    copies: score => [score, { ...score }, structuredClone(score), JSON.stringify(score)],
  },
})
const settings = { actors: [Score], deadlineMs: 120_000 }

async function observe(app: Host): Promise<object> {
  const score = app.get(Score, 'final')
  await score.play()
  let watched: unknown
  for await (const update of app.watch(Score, 'final')) {
    // The position in the log differs between runs.
    watched = { ...update, cursor: undefined, point: undefined }
    break
  }
  return {
    total: await score.total(),
    copies: await score.copies(),
    inTransaction: await app.transaction(tx => tx.get(Score, 'final').total()),
    read: (await app.read(Score, 'final')).state,
    listed: await app.list(Score, ''),
    found: await app.find(Score, 'total', 3),
    watched,
  }
}

const secret = 'a secret of the scores'
const server = createServer()
const member = await join({ ...settings, ...options.join, data, server, secret })
const results = [await observe(member)]
if (options.backup !== undefined) await member.backup(options.backup)
if (options.allHosts) {
  await once(server.listen(port, '127.0.0.1'), 'listening')
  const client = await connect({ ...settings, urls: [`http://127.0.0.1:${port}`], token: adminToken(secret) })
  results.push(await observe(client))
  await client.close()
}
await member.leave()
server.close()
if (options.allHosts)
  await simulate({ ...settings, seeds: 1 }, async app => void results.push(await observe(app)))
console.log(JSON.stringify(results))
