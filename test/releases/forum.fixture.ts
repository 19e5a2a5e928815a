/** Checks through the public API that the data of forum.ts keeps its meaning. */
import { actor, connect, type SagaState } from '@synod/library'
import { expect, onTestFinished } from 'vitest'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import type { ConfirmedByForum } from './confirmed.ts'
import type { ForumSettings, RunName } from './forum.ts'
import { type Forum, idleCases, limitedCases, request, statusOf, type WrittenRuns } from './forum-runs.ts'
import { constraintStates, constraintsOf, enforce } from './forum-schema.ts'
import {
  callAuth,
  committedPosts,
  emails,
  password,
  post,
  poster,
  team,
  type WrittenUsers,
} from './forum-users.ts'
import { forumToday, Offices, secret } from './offices.ts'
import { Provider } from './provider.ts'
import { checkpointed } from './stored-files.ts'

/** A lease that expired on an overloaded machine would repeat a call. */
const leaseMs = 120_000
const interval = 200

/** The processes are killed when the test ends. By default, they run the deployment that wrote the fixture. */
export async function startForum(
  data: string,
  size: number,
  settings: Partial<ForumSettings>,
  programOf: (name: string) => string = () => forumToday,
): Promise<Forum> {
  const provider = new Provider({})
  const defaults = { provider: await provider.listen(), leaseMs, deployment: 3 } as const
  const app = new Offices(programOf, data, { ...defaults, ...settings }, size)
  onTestFinished(() => provider.close())
  onTestFinished(() => app.stop('SIGKILL'))
  await app.start()
  return { app, provider }
}

/** Checks the data of `writeForum`. */
export async function expectForumResumes(forum: Forum, confirmed: ConfirmedByForum): Promise<void> {
  const { app, provider } = forum
  expect(await constraintsOf(app)).toEqual(expect.arrayContaining([...confirmed.constraints]))
  await expectHandleTaken(app, checkpointed)
  await Promise.all([
    expectConstraintsHold(app),
    expectRecordedDefaults(app),
    expectPostsStayOrdered(app),
    expectUsersSignIn(app, confirmed.users),
    ...confirmed.runs.map(runs => expectRunsHappenOnce(forum, runs)),
  ])
  expect(provider.calls, 'there are no other calls').toEqual([])
}

export async function expectHandleTaken(app: Offices, name: string): Promise<void> {
  expect(await app.call(1, '/find', { type: 'handles', name })).toEqual([name])
  await expect(app.call(2, '/create', { type: 'handles', key: 'other', name })).rejects.toThrow(
    'UniqueViolation',
  )
}

async function expectConstraintsHold(app: Offices): Promise<void> {
  const create = (type: string, key: string, name: string) => app.call(1, '/create', { type, key, name })
  for (const type of Object.keys(constraintStates)) {
    await expect(create(type, 'c', 'ann'), type).rejects.toThrow('UniqueViolation')
    await create(type, 'c', 'dee')
  }
  await expect(create('tags', 'd', 'eve cy')).rejects.toThrow('UniqueViolation')
  await expect(create('emails', 'd', 'DEE')).rejects.toThrow('UniqueViolation')

  const isRejected = await connectOtherWriter(app)
  for (const [type, { rejectsOtherWriters }] of Object.entries(constraintStates))
    expect(await isRejected(type), type).toBe(rejectsOtherWriters)

  // A failed check admits other writers again only if they were allowed before it, or before the interrupted one.
  for (const [type, rejectsOtherWriters] of Object.entries({
    nicknames: false,
    slugs: false,
    emails: true,
  })) {
    const failed = { state: 'pending', rejectsOtherWriters, duplicates: [['a', 'b']] }
    expect(await enforce(app, type), type).toMatchObject(failed)
    await app.call(2, '/delete', { type, key: 'b' })
    expect(await enforce(app, type), type).toMatchObject({ state: 'enforced', duplicates: [] })
    expect(await isRejected(type), type).toBe(true)
  }
}

/** Connects a client whose types have no constraint. The function tries to store an actor with a new name. */
async function connectOtherWriter(members: Offices): Promise<(type: string) => Promise<boolean>> {
  const actors = Object.keys(constraintStates).map(type => actor({ type, state: () => ({ name: '' }) }))
  const options = { urls: [members.url(0)], token: adminToken(secret), worker: false, deadlineMs: 120_000 }
  const client = await connect({ ...options, actors })
  onTestFinished(() => client.close())
  let writes = 0
  return async type => {
    const name = `other-${++writes}`
    const Type = actors.find(one => one.type === type) ?? expect.fail(`there is no type ${type}`)
    try {
      await client.get(Type, name).create({ name })
      return false
    } catch (error) {
      expect(error).toMatchObject({ name: 'Refused', reason: 'invalid' })
      return true
    }
  }
}

/** The actor `1` was stored before its type had the field `plan`. */
async function expectRecordedDefaults(app: Offices): Promise<void> {
  const get = (type: string, key: string) => app.call(2, '/get', { type, key })
  for (const type of ['profiles', 'pages'])
    for (const [key, tier] of Object.entries({ 1: 'free', 2: 'free', 3: 'none' }))
      expect(await get(type, key), `${type} ${key}`).toEqual({ name: 'ann', tier, theme: 'dark' })
  for (const key of ['1', '3']) expect(await get('badges', key)).toEqual({ name: 'ann' })
  await expect(get('badges', '2'), 'the release that was rolled back wrote it').rejects.toThrow('NewerState')
  expect(JSON.stringify(await app.call(0, '/check-badges')), 'it needs the record of that release').toMatch(
    /\bstars\b[^"]*version: 3/,
  )
}

/** Checks a start of deployment 4, whose results depend on what the earlier ones have recorded. */
export async function expectNextDeployment({ app }: Forum): Promise<void> {
  for (const [key, tier] of Object.entries({ 1: 'free', 2: 'free', 3: 'none' }))
    expect(await app.call(0, '/get', { type: 'profiles', key }), key).toEqual({
      name: 'ann',
      tier,
      skin: 'dark',
    })
  expect(await app.call(0, '/get', { type: 'badges', key: '2' })).toEqual({ name: 'ann', stars: 1 })
  expect(await app.call(0, '/get', { type: 'pages', key: '3' })).toEqual({
    name: 'ann',
    tier: 'none',
    skin: 'dark',
  })
  await expect(app.call(0, '/get', { type: 'pages', key: '1' }), 'its step is missing').rejects.toThrow(
    /step/,
  )
}

async function expectPostsStayOrdered(app: Offices): Promise<void> {
  for (const [at, sequence] of committedPosts.entries())
    expect(await post(app, sequence), 'a repetition gets the stored result').toEqual({ data: at + 1 })
  expect(await post(app, 3), 'a later one has committed').toMatchObject({ error: { code: 'UNAVAILABLE' } })
  expect(await post(app, 5)).toEqual({ data: committedPosts.length + 1 })
  expect(await app.call(0, '/posts', { key: poster })).toEqual([...committedPosts, 5])
}

async function expectUsersSignIn(app: Offices, users: WrittenUsers): Promise<void> {
  const { ann, bob, organizationId, invitationId, expiringToken } = users
  const count = (model: string, field: string, value: string) =>
    app.call(0, '/auth-count', { model, field, value })
  const sessionOf = async (cookie: string) => (await callAuth(app, { method: 'getSession', cookie })).response
  const signIn = (email: string, password: string) =>
    callAuth(app, { method: 'signInEmail', body: { email, password } })
  for (const name of ['ann', 'bob'] as const) {
    const user = { id: users[name].id, name, email: emails[name] }
    expect(await sessionOf(users[name].cookie)).toMatchObject({ user })
    expect(await sessionOf((await signIn(user.email, password)).cookie)).toMatchObject({ user })
    // Better Auth searches before it inserts, so only a direct insertion reaches the constraint.
    const data = { name: 'copy', email: user.email }
    await expect(app.call(2, '/auth-create', { model: 'user', data })).rejects.toThrow('UniqueViolation')
  }
  await expect(signIn(emails.ann, 'another password')).rejects.toThrow('Invalid email or password')
  const data = { ...team, createdAt: 0 }
  await expect(app.call(2, '/auth-create', { model: 'organization', data })).rejects.toThrow(
    'UniqueViolation',
  )
  await expect
    .poll(() => count('session', 'token', expiringToken), { message: 'its timer', interval })
    .toBe(0)

  await callAuth(app, { method: 'acceptInvitation', body: { invitationId }, cookie: bob.cookie })
  const listed = await callAuth<{ members: { userId: string; role: string }[] }>(app, {
    method: 'listMembers',
    query: { organizationId },
    cookie: bob.cookie,
  })
  const roles = Object.fromEntries(listed.response.members.map(({ userId, role }) => [userId, role]))
  expect(roles).toEqual({ [ann.id]: 'owner', [bob.id]: 'member' })

  await app.call(0, '/auth-delete', { model: 'user', id: ann.id })
  for (const model of ['session', 'account', 'member'])
    expect(await count(model, 'userId', ann.id), model).toBe(0)
  expect(await sessionOf(ann.cookie)).toBeNull()
  expect(await sessionOf(bob.cookie)).toMatchObject({ user: { id: bob.id } })
}

async function expectRunsHappenOnce(
  { app, provider }: Forum,
  { order, active, waiting }: WrittenRuns,
): Promise<void> {
  const { type, start, supersedes } =
    { ...idleCases, ...limitedCases }[order] ?? expect.fail(`there is no case ${order}`)
  const isWorkflow = type === 'reviews' || type === 'audits'
  const revisions: number[] = []
  const expectEnd = (run: RunName, state: SagaState) =>
    expect.poll(() => statusOf(app, run), { message: order, interval }).toMatchObject({ state })
  const finish = async (run: RunName, revision: number): Promise<void> => {
    if (isWorkflow) await app.call(1, '/approve', run)
    else if (run === active) await app.call(1, '/retry', run)
    await expectEnd(run, 'completed')
    const key = `${type}/${run.key}/${isWorkflow ? 'send#1' : 'run'}`
    expect(provider.takeCalls(order), order).toEqual([{ action: 'send', key, args: { order, revision } }])
    revisions.push(revision)
  }

  const isDelayed = start?.delayMs !== undefined && start.maxWaitMs === undefined
  // Only the stored runs of `reviews` are certain to wait for their predecessor.
  if (isDelayed || (active !== undefined && type === 'reviews'))
    expect(await statusOf(app, waiting), order).toMatchObject({ phase: 'delayed' })
  if (active !== undefined && !supersedes) await finish(active, 1)
  if (isDelayed)
    expect(await request(app, type, order, 4), 'a further request joins the run').toEqual(waiting)
  await finish(waiting, isDelayed ? 4 : 3)
  if (active !== undefined && supersedes) await expectEnd(active, 'compensated')
  // Workflows without that guarantee may post in any order.
  const posts = (await app.call(2, '/posts', { key: order })) as number[]
  expect(type === 'audits' ? posts.toSorted() : posts, order).toEqual(type === 'digests' ? [] : revisions)
}
