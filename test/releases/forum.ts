/**
 * An application with unique constraints, migrations, debounced runs, ordered mutations and Better Auth. It stands for a
 * user's program. The fixtures were written with `migrate` functions, which these steps replace with the same results.
 */
import { createServer, type IncomingMessage } from 'node:http'
import { createRequire } from 'node:module'
import { text } from 'node:stream/consumers'
import {
  actor,
  each,
  type JoinOptions,
  job,
  join,
  mutation,
  RetryAfter,
  type StartOptions,
  serve,
  unique,
  type WorkflowContext,
  workflow,
} from '@synod/library'
import { betterAuth } from 'better-auth'
import { organization } from 'better-auth/plugins/organization'
import type * as Adapter from '../../library/src/better-auth/index.ts'
import type { Start } from './office.ts'

// Only the package `synod` has this entry point, and only the library's own folder resolves that name.
const load = createRequire(import.meta.resolve('@synod/library'))
const { authActors, synodAdapter }: typeof Adapter = load('synod/better-auth')

export interface ForumSettings extends Pick<JoinOptions, 'restore' | 'leaseMs' | 'replicas' | 'worker'> {
  /** The URL of the service that jobs and workflows call. */
  readonly provider: string
  /** The version of this program. The fixture has seen 1 to 3. */
  readonly deployment: 1 | 2 | 3 | 4
  /** Added to the wall clock. */
  readonly clockOffsetMs?: number
}
const {
  provider,
  deployment,
  clockOffsetMs = 0,
  ...start
} = JSON.parse(process.argv[2] ?? '') as Start & ForumSettings
const systemNow = Date.now
Date.now = () => systemNow() + clockOffsetMs

type Named = { name: string }
const named = (): Named => ({ name: '' })
const byName = (state: Named): string => state.name
const byLowerCase = (state: Named): string => state.name.toLowerCase()
const byWords = each((state: Named) => state.name.split(' '))
const isFirst = deployment === 1

const constrained = [
  actor({ type: 'handles', state: named, index: { name: unique(byName) } }),
  actor({ type: 'tags', state: named, index: { name: isFirst ? byWords : unique(byWords) } }),
  actor({ type: 'nicknames', state: named, index: { name: isFirst ? byName : unique(byName) } }),
  actor({ type: 'slugs', state: named, index: { name: isFirst ? byName : unique(byName) } }),
  actor({ type: 'emails', state: named, index: { name: unique(isFirst ? byName : byLowerCase) } }),
]

type Fields = Record<string, unknown>

const toTier = { from: ['plan'], to: ['tier'], run: ({ plan }: Fields) => ({ tier: plan }) }
const toSkin = { from: ['theme'], to: ['skin'], run: ({ theme }: Fields) => ({ skin: theme }) }
const unchanged = { from: [], to: [] }

/** Deployment 2 adds `plan`, and 3 renames it and adds `theme`. Afterwards, only the cluster's record has the default of `plan`. */
const planned = {
  1: { state: named },
  2: { state: () => ({ name: '', plan: 'free' }) },
  3: { state: () => ({ name: '', tier: 'none', theme: 'dark' }), migrations: { 2: toTier } },
}
/** Here the same holds for the default of `theme`. */
const skinned = {
  state: () => ({ name: '', tier: 'none', skin: 'none' }),
  migrations: { 2: toTier, 3: toSkin },
}
const histories = {
  profiles: { ...planned, 4: skinned },
  // A mistake: deployment 4 lacks the step that the actors of version 1 still need.
  pages: { ...planned, 4: { ...skinned, migrations: { 3: toSkin } } },
  badges: {
    1: { state: named },
    2: { state: () => ({ name: '', stars: 1 }), migrations: { 2: unchanged } },
    // A rollback.
    3: { state: named },
    4: { state: () => ({ name: '', stars: 1 }), migrations: { 2: unchanged } },
  },
}
/** A mistake: it uses the version that was rolled back, with another type of `stars`. */
const RetypedBadge = actor({
  type: 'badges',
  state: () => ({ name: '', stars: '*' }),
  migrations: { 2: unchanged },
})
const versioned = Object.entries(histories).map(([type, history]) =>
  actor({ type, ...(history[deployment] as { state: () => Named }) }),
)

const Thread = actor({
  type: 'threads',
  state: () => ({ posts: [] as unknown[] }),
  on: { post: (thread, post: unknown) => thread.posts.push(post) },
})

export interface Request {
  readonly order: string
  readonly revision: number
}

const centuryMs = 36_500 * 86_400_000
/** A failed attempt waits until a test calls `retry`. */
const backoff = { initialMs: centuryMs }

async function send(args: Request, { key }: { readonly key: string }): Promise<number> {
  const response = await fetch(provider, {
    method: 'POST',
    body: JSON.stringify({ action: 'send', key, args }),
  })
  await response.text()
  if (response.status === 402) throw new RetryAfter(centuryMs)
  if (!response.ok) throw new Error(`sending failed with ${response.status}`)
  return args.revision
}

async function review(ctx: WorkflowContext, args: Request): Promise<number> {
  await ctx.transaction('post', tx => tx.get(Thread, args.order).post(args.revision))
  await ctx.receive('approved')
  return ctx.step('send', context => send(args, context), { backoff })
}

const runs = {
  digests: job({ type: 'digests', backoff, run: send }),
  invoices: job({
    type: 'invoices',
    backoff,
    async run(args: Request, context) {
      await context.transaction('post', tx => tx.get(Thread, args.order).post(args.revision))
      return send(args, context)
    },
  }),
  // The releases wrote `reviews` with exclusive debouncing, and `audits` without it.
  reviews: workflow({ type: 'reviews', run: review }),
  audits: workflow({ type: 'audits', run: review }),
}

export interface RunName {
  readonly type: keyof typeof runs
  readonly key: string
}

const api = {
  post: mutation({
    args: { '~standard': { validate: (value: unknown) => ({ value }) } },
    run: (tx, { user }, post) => tx.get(Thread, user).post(post),
  }),
}

const authOptions = {
  emailAndPassword: { enabled: true },
  plugins: [organization({ invitationExpiresIn: centuryMs / 1_000 })],
}

interface Row {
  readonly type: string
  readonly key: string
  readonly name: string
}

function recordType(type: string): (typeof constrained)[number] {
  const found = [...constrained, ...versioned].find(one => one.type === type)
  if (found === undefined) throw new Error(`no type ${type}`)
  return found as (typeof constrained)[number]
}

/** Freezes this process after `enforce` has begun to reject other writers. The writer checks that it had not ended. */
async function interruptEnforcement({ type }: Row): Promise<void> {
  const isGuarded = async (): Promise<boolean> =>
    (await app.constraints.list()).some(one => one.type === type && one.rejectsOtherWriters)
  const freeze = async (): Promise<void> => {
    while (!(await isGuarded()));
    process.kill(process.pid, 'SIGSTOP')
  }
  await Promise.all([app.constraints.enforce(recordType(type), 'name'), freeze()])
}

export interface AuthCall {
  /** A method of `auth.api`. */
  readonly method: string
  readonly cookie?: string
  readonly body?: object
  readonly query?: object
}

async function callAuth({ method, cookie = '', ...input }: AuthCall): Promise<unknown> {
  const endpoint = Reflect.get(auth.api, method)
  const { headers, response } = await endpoint({
    ...input,
    headers: new Headers({ cookie }),
    returnHeaders: true,
  })
  return { response, cookie: headers?.getSetCookie()[0]?.split(';')[0] }
}

const routes: Readonly<Record<string, (call: never) => Promise<unknown>>> = {
  '/create': ({ type, key, name }: Row) => app.get(recordType(type), key).create({ name }),
  '/get': ({ type, key }: Row) => app.get(recordType(type), key).get(),
  '/delete': ({ type, key }: Row) => app.get(recordType(type), key).delete(),
  '/find': async ({ type, name }: Row) =>
    (await app.find(recordType(type), 'name', name)).map(({ key }) => key),
  '/constraints': () => app.constraints.list(),
  '/enforce': ({ type }: Row) => app.constraints.enforce(recordType(type), 'name'),
  '/interrupt-enforcement': interruptEnforcement,
  '/check-badges': async () => (await app.check({ actors: [RetypedBadge], runs: [] })).problems,
  '/start': async ({ type, args, ...options }: RunName & StartOptions & { args: Request }) =>
    (await app.start(runs[type] as typeof runs.digests, args, options)).key,
  '/status': ({ type, key }: RunName) => app.sagas.status({ type }, key),
  '/retry': ({ type, key }: RunName) => app.sagas.retry({ type }, key),
  '/approve': ({ type, key }: RunName) =>
    app.transaction(tx => tx.signal(runs[type] as typeof runs.reviews, key, 'approved', true)),
  '/posts': async ({ key }: Row) => (await app.read(Thread, key)).state.posts,
  '/auth': callAuth,
  // A cookie lasts at most 400 days, so the options of Better Auth cannot give a session this date.
  '/prolong-session': async ({ token }: { token: string }) =>
    (await auth.$context).internalAdapter.updateSession(token, { expiresAt: new Date('2999-01-01') }),
  '/auth-create': async (row: { model: string; data: object }) => (await auth.$context).adapter.create(row),
  '/auth-count': async ({ model, field, value }: { model: string; field: string; value: string }) =>
    (await auth.$context).adapter.count({ model, where: [{ field, value }] }),
  '/auth-delete': async ({ model, id }: { model: string; id: string }) =>
    (await auth.$context).adapter.delete({ model, where: [{ field: 'id', value: id }] }),
  '/backup': ({ file }: { file: string }) => app.backup(file),
}

async function handle(request: IncomingMessage): Promise<unknown> {
  const route = routes[request.url ?? '']
  if (route === undefined) throw new Error(`no route ${request.url}`)
  return route(JSON.parse(await text(request)) as never)
}

const server = createServer((request, response) => {
  handle(request).then(
    result => response.end(JSON.stringify(result ?? null)),
    (error: Error) => response.writeHead(409).end(JSON.stringify(`${error.name}: ${error.message}`)),
  )
})
const app = await join({
  ...start,
  server,
  actors: [...constrained, ...versioned, Thread, ...authActors(authOptions)],
  runs: Object.values(runs),
  logger: { info: () => undefined, warn: () => undefined, error: console.error },
})
const auth = betterAuth({
  ...authOptions,
  secret: 'a secret that signs the cookies of the forum',
  baseURL: 'http://127.0.0.1',
  logger: { level: 'error' },
  database: synodAdapter(app),
})
serve(app, {
  api,
  server,
  authenticate: ({ token }) => (token === undefined ? undefined : { user: token }),
})
server.listen(Number(start.members[start.name]?.split(':')[1]), '127.0.0.1')
process.once('SIGTERM', () => void app.leave().then(() => process.exit()))
