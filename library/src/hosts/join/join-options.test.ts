import { createServer } from 'node:http'
import { createServer as createHttpsServer } from 'node:https'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { configOf, type JoinOptions } from './join-options.ts'

const Counter = actor({ type: 'counters', state: () => ({ count: 0 }), on: {} })
const fine = {
  actors: [Counter],
  data: 'data/a',
  name: 'a',
  members: { a: 'a.example:3001', b: '10.0.0.2:3001', c: '[::1]:3001' },
  secret: 'at least sixteen characters',
  server: createServer(),
  tls: false,
} satisfies JoinOptions

test('a member finds the others below the path of the application', () => {
  expect(configOf(fine).members).toMatchObject([
    { id: 'a', host: 'a.example', port: 3001, path: '/_synod' },
    { id: 'b', host: '10.0.0.2' },
    { id: 'c', host: '::1' },
  ])
})

test('[AP27] a name that is none of the members joins them from its address', () => {
  const config = configOf({ ...fine, name: 'd', address: '10.0.0.4:3001' })
  expect(config.members).toHaveLength(3)
  expect(config.later).toMatchObject([{ id: 'd', host: '10.0.0.4', port: 3001, path: '/_synod' }])
  expect(configOf({ ...fine, address: '10.0.0.4:3001' }).later).toBeUndefined()
})

test('`~` in the path of the data is the home directory', () => {
  expect(configOf({ ...fine, data: '~/synod-data' }).data).toBe(join(homedir(), 'synod-data'))
})

test.each<[Partial<JoinOptions>, string]>([
  [{ actors: [Counter, { ...Counter }] }, 'two definitions have the type counters: rename one'],
  [{ name: 'd' }, 'name "d" is not among the members a, b, c; to join as a new member, set address'],
  [{ name: 'd', address: 'd' }, "the address of member d is 'd' (a string): use host:port"],
  [{ members: { a: 'a:1', b: 'b:1' } }, '2 members: use 1, 3, 5 or 7'],
  [
    { members: { ...fine.members, a: 'http://a:1' } },
    "the address of member a is 'http://a:1' (a string): use host:port",
  ],
  [{ members: { ...fine.members, b: 'b' } }, "the address of member b is 'b' (a string): use host:port"],
  [{ server: undefined }, 'members need a server'],
  [{ secret: 'short' }, 'members need a secret of at least 16 characters'],
])('%j is refused: %s', (change, why) => {
  expect(() => configOf({ ...fine, ...change })).toThrow(why)
})

const loopback = { a: '127.0.0.1:3001', b: 'localhost:3002', c: '[::1]:3003' }

test.each<[string, Partial<JoinOptions>, boolean]>([
  ['several hosts', {}, false],
  ['a remote member that joins later', { members: { a: '127.0.0.1:3001' }, later: { b: 'b:3001' } }, false],
  ['this process as that member', { members: loopback, name: 'd', address: '10.0.0.4:3001' }, false],
  ['loopback', { members: loopback }, true],
  ['a single member', { members: { a: '10.0.0.1:3001' } }, true],
  ['an HTTPS server', { server: createHttpsServer() }, true],
  ['the first step towards TLS', { tls: { certFile: 'a', keyFile: 'b', caFile: 'c', mode: 'allow' } }, true],
])('without consent to plaintext: %s', (_, change, isAccepted) => {
  const configure = () => configOf({ ...fine, tls: undefined, ...change })
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('SYNOD_ALLOW_PLAINTEXT', 'false')
  if (isAccepted) configure()
  else expect(configure).toThrow(/unencrypted.*tls: false$/)
  vi.stubEnv('SYNOD_ALLOW_PLAINTEXT', 'true')
  configure()
})

test.each<[Partial<JoinOptions>, string]>([
  [{ data: '$DIR/a' }, 'data'],
  [{ members: { ...fine.members, b: '$DIR:3001' } }, 'members.b'],
  [{ restore: 's3://backups/$DIR' }, 'restore'],
  [{ backup: { folder: '/mnt/$DIR' } }, 'backup.folder'],
])('[ND110] the variable in %j is rejected', (change, option) => {
  expect(() => configOf({ ...fine, ...change })).toThrow(`${option} contains the variable $DIR`)
})
