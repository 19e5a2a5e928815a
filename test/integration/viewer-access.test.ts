/** A viewer reads ordinary data, and no credential, from a member that lacks the definitions of Better Auth. */
import { once } from 'node:events'
import { type IncomingMessage, request } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { viewerToken } from '../../cluster/src/node/http/auth/access.ts'
import { Cluster } from '../../dashboard/server/cluster/cluster.ts'
import { Pages } from '../../dashboard/server/pages/pages.ts'
import { dashboardServer } from '../../dashboard/server/server.ts'
import { sourcesOf } from '../../dashboard/server/sources.ts'
import { views } from '../../dashboard/server/views/index.ts'
import { secretActors, secretPrefix, storeSecrets } from '../../library/src/better-auth/secrets.fixture.ts'
import { startOrders } from '../../library/src/hosts/join/admin.fixture.ts'
import { actor, connect, job } from '../../library/src/index.ts'
import { ofNodes, routesIn } from '../processes/access/table.fixture.ts'

const note = (type: string) =>
  actor({
    type,
    state: () => ({ text: '' }),
    index: { text: ['text'] },
    on: {
      write(state, text: string) {
        state.text = text
        return text
      },
    },
  })
const Note = note('notes')
const Invitation = note('auth.invitations')
const Mail = job({ type: 'auth.mail', run: ({ link }: { link: string }) => link })

let site: Awaited<ReturnType<typeof startOrders>>
let dashboard: string
const viewers: Record<string, string> = {}
const cleanups: (() => unknown)[] = []

/** Unlike `fetch`, it sends the path as it is. */
async function send(base: string, path: string, token: string, method = 'GET', body?: object) {
  const { port, pathname } = new URL(base)
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' }
  const sent = request({ host: '127.0.0.1', port, path: pathname.replace(/\/$/, '') + path, method, headers })
  const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage]
  return { status: response.statusCode, text: (await buffer(response)).toString('latin1') }
}
const asOperator = (path: string, base = site.url) => send(base, path, site.token)

beforeAll(async () => {
  site = await startOrders(1, { actors: [Note, Invitation], runs: [Mail] })
  const client = await connect({ urls: [site.url], token: site.token, actors: secretActors })
  await storeSecrets(client).finally(() => client.close())
  await site.app.get(Note, 'row').write('ordinary')
  await site.app.run(Mail, 'row', { link: `${secretPrefix}link` })
  await site.app.once('row', tx => tx.get(Invitation, 'row').write(`${secretPrefix}once`))
  const call = { type: Invitation.type, key: 'called', method: 'write', args: `${secretPrefix}call` }
  expect(await send(site.url, '/app/call', site.token, 'POST', call)).toMatchObject({ status: 200 })
  const created = await send(site.url, '/admin/tokens/support', site.token, 'PUT', { role: 'viewer' })
  Object.assign(viewers, { 'built-in': viewerToken(site.token), named: JSON.parse(created.text).token })
  // The values of a trace are archived a second after its response.
  await vi.waitUntil(
    async () => (await asOperator('/admin/recording?file=values')).text.includes(secretPrefix),
    { timeout: 60_000, interval: 200 },
  )

  const cluster = new Cluster({ launcher: undefined, nodes: [{ id: 'n1', url: site.url }] }, () => site.token)
  const traces = { fetch: () => new Response(null, { status: 404 }) }
  const server = dashboardServer(sourcesOf(cluster), { admin: site.token, port: 0 }, traces, new Pages())
  await once(server.listen(0, '127.0.0.1'), 'listening')
  dashboard = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  cleanups.push(() => server.close())
}, 120_000)

afterAll(async () => {
  for (const cleanup of cleanups) cleanup()
  await site.stop()
})

/** Each of these gives an operator a credential. */
const revealing = [
  '/app/actor?type=auth.logins&key=row',
  '/app/actor?type=%61uth.logins&key=row',
  '/app/actors?type=auth.account',
  '/app/actor?type=auth.mail&key=row',
  '/app/find?type=auth.invitations&index=text&value=%5B%5D',
  '/kv/app?prefix=row/',
  '/kv/%61pp/row%2Fauth.logins',
  '/kv/app/row%2Fauth.logins?maxAgeMs=60000',
  '/admin/sagas/status?type=auth.mail&key=row',
  '/admin/log/app.0?limit=1000&values=true',
  '/admin/recording?file=values',
  '/admin/backup',
  '/admin/%62ackup',
  '/admin/log/../backup',
]

describe.each(['built-in', 'named'])('the %s viewer token', kind => {
  const asViewer = (path: string) => send(site.url, path, viewers[kind] as string)
  const rejection = { status: 403, text: expect.stringContaining('with the operator role') }

  test('[ND115] reads ordinary actors and the state of the cluster', async () => {
    const paths = [
      'actor?type=notes&key=row',
      'actors?type=notes',
      'find?type=notes&index=text&value=ordinary',
    ]
    for (const path of paths) expect((await asViewer(`/app/${path}`)).text).toContain('"text":"ordinary"')
    const { types } = JSON.parse((await asViewer('/app/types')).text)
    expect(types).toContainEqual({ type: 'notes', count: 1 })
    expect(types).toContainEqual({ type: 'auth.logins', count: 1, isForbidden: true })
    expect((await asViewer('/admin/log/app.0')).text).toContain('"type":"execute"')
    for (const path of ['/metrics', '/admin/status', '/admin/logs', '/admin/inspect/acceptor/app.0'])
      expect(await asViewer(path), path).toMatchObject({ status: 200 })
  })

  test.each(revealing)('[ND115] is rejected by %s', async path => {
    expect((await asOperator(path)).text).toContain(secretPrefix)
    expect(await asViewer(path)).toEqual(rejection)
  })

  test.each([
    '/app/find?type=auth.invitations&index=text&value=a-wrong-guess',
    '/app/entries?type=auth.logins&key=row&collection=any',
    '/admin/sagas/history?type=auth.mail&key=row',
    '/admin/inspect/acceptor/app.0?rows=true',
    '/app/actors?type=synod.chunk-args',
    '/app/actors?type=',
    '/admin/token-table',
    '/tx/any',
    '/admin/a-later-route',
  ])('[ND116] learns nothing from %s', async path => {
    expect(await asViewer(path)).toEqual(rejection)
  })

  test('[ND115] finds no credential on any route of the member', async () => {
    const routes = routesIn(Object.values(ofNodes).join(' ')).filter(route => route.startsWith('GET '))
    const actors: { id: string }[] = JSON.parse((await asViewer('/admin/actors')).text)
    const paths = [
      ...routes.map(route => route.slice(4).replace(':group', 'app.0').replace(':keyspace', 'app')),
      ...actors.map(({ id }) => `/admin/inspect/${id}`),
      ...['detail', 'requests', 'kept', 'tape'].map(file => `/admin/recording?file=${file}`),
      '/admin/log/app.0?limit=1000',
      '/app/actors?type=auth',
      '/admin/sagas/runs?type=auth.logins&prefix=r',
    ]
    for (const path of paths) expect((await asViewer(path)).text, path).not.toContain(secretPrefix)
  })
})

describe('the dashboard', () => {
  const asViewer = (path: string) => send(dashboard, path, viewerToken(site.token))

  test.each([
    'storedActor?type=auth.logins&key=row',
    'keys?of=type&name=auth.logins',
    'keys?of=keyspace&name=app&prefix=row/auth.logins',
    'storedValue?keyspace=app&key=row/auth.logins',
    'matches?type=auth.invitations&index=text&value=%5B%5D',
    'run?type=auth.mail&key=row',
  ])('[ND115] passes on the rejection of %s', async view => {
    expect((await asOperator(`/api/views/${view}`, dashboard)).text).toContain(secretPrefix)
    expect(await asViewer(`/api/views/${view}`)).toMatchObject({ status: 403 })
  })

  test('[ND115] shows a viewer traces, slots and search results without credentials', async () => {
    const slots = Array.from({ length: 20 }, (_, at) => `slot?group=app.0&slot=${at + 1}`)
    const paths = [...Object.keys(views), ...slots, 'rows?node=n1&type=acceptor&name=app.0']
    for (const path of paths)
      expect((await asViewer(`/api/views/${path}`)).text, path).not.toContain(secretPrefix)
    expect(JSON.parse((await asViewer('/api/views/search?text=row')).text).actors).toEqual({
      'row/notes': 'notes/row',
    })
    const story = JSON.parse((await asViewer('/api/views/story?id=row')).text)
    expect(story).toMatchObject({ changes: [], areValuesHidden: true, missing: [] })
  })

  test("[ND115] does not give a viewer the view that an operator's page is watching", async () => {
    const watch = (token: string): Promise<string> => {
      const headers = { authorization: `Bearer ${token}` }
      const socket = new WebSocket(`${dashboard}/api/feed`, { headers })
      onTestFinished(() => socket.close())
      const query = { type: 'auth.logins', key: 'row' }
      socket.onopen = () => socket.send(JSON.stringify({ watch: 1, view: 'storedActor', query }))
      return new Promise(resolve => {
        socket.onmessage = ({ data }) => data !== '{}' && resolve(data)
      })
    }
    expect(await watch(site.token)).toContain(secretPrefix)
    expect(JSON.parse(await watch(viewerToken(site.token)))).toEqual({
      id: 1,
      number: 1,
      problem: expect.stringContaining('operator role'),
      isForbidden: true,
    })
  })
})
