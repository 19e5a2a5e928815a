/**
 * Checks the shipped nginx files against the nodes behind them: which node is asked, how often, how long nginx waits,
 * and how much it lets through.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseYaml } from '../../cluster/src/config/parse.ts'
import { clusterSchema, firstPort, nodeSchema } from '../../cluster/src/config/schema.ts'
import { maxBodyBytes } from '../../cluster/src/node/gateway/body.ts'
import { methods } from '../../cluster/src/node/gateway/route.ts'
import { keepAliveMs } from '../../cluster/src/node/http/http-server.ts'
import { bulkDeadlineMs } from '../../cluster/src/node/routes/shop.ts'
import { all, milliseconds, only, parseConf } from './nginx-conf.ts'

const folder = join(import.meta.dirname, '..', '..', 'deploy')
const read = (name: string) => readFileSync(join(folder, name), 'utf8')
const common = parseConf(read('nginx.common.conf'))
const local = parseConf(read('nginx.local.conf'))
const compose = parseConf(read('nginx.compose.conf.template'))
const doors = [local, compose]

/** The `proxy_next_upstream` of a location, or the one outside if the location has none. */
function passesOn(location: string): readonly string[] {
  const inside = all(only(common, 'location', location).inner, 'proxy_next_upstream')
  const outside = common.filter(one => one.name === 'proxy_next_upstream')
  return (inside[0] ?? outside[0])?.args ?? ['error', 'timeout']
}

test('only requests that nginx may repeat go to a second node: GET, and POST that was not sent', () => {
  const { args, inner } = only(only(common, 'location', '/').inner, 'if')
  const allowed = /^\(\$request_method !~ \^\((.*)\)\$\)$/.exec(args.join(' '))?.[1]?.split('|') ?? []
  expect(allowed).toEqual(['GET', 'HEAD', 'POST'])
  // nginx repeats a sent request if its method is idempotent according to HTTP. POST is not, unless the configuration
  // says so.
  expect([...passesOn('/')].sort()).toEqual(['error', 'timeout'])
  expect(passesOn('@once')).toEqual(['off'])
  // The other methods go to the second location.
  expect(methods.filter(method => !allowed.includes(method))).toEqual(['PUT', 'DELETE'])
  expect(only(common, 'error_page').args).toEqual([only(inner, 'return').args[0], '=', '@once'])
  for (const location of ['/', '@once']) {
    expect(only(only(common, 'location', location).inner, 'proxy_pass').args).toEqual(['http://nodes'])
  }
})

test('nginx waits longer than a node ever takes to answer', () => {
  const readMs = milliseconds(only(common, 'proxy_read_timeout').args[0] ?? '')
  const { deadlineMs } = clusterSchema.parse({})
  expect(readMs).toBeGreaterThan(Math.max(bulkDeadlineMs, deadlineMs))
  expect(milliseconds(only(common, 'proxy_connect_timeout').args[0] ?? '')).toBeLessThan(deadlineMs)
})

test('nginx lets through the bodies that a node would read, and no larger ones', () => {
  expect(only(common, 'client_max_body_size').args).toEqual([`${maxBodyBytes / 1024 ** 2}m`])
})

test('connections to nodes are kept open, and nginx closes them first', () => {
  expect(only(common, 'proxy_http_version').args).toEqual(['1.1'])
  expect(only(common, 'proxy_set_header', 'Connection').args).toEqual(['Connection', ''])
  for (const door of doors) {
    const { inner } = only(door, 'upstream', 'nodes')
    expect(Number(only(inner, 'keepalive').args[0])).toBeGreaterThan(0)
    const idle = all(inner, 'keepalive_timeout')[0]?.args[0] ?? '60s'
    expect(milliseconds(idle)).toBeLessThan(keepAliveMs)
  }
})

test('every node is asked, and one that is away is soon asked again', () => {
  const servers = doors.map(door => all(only(door, 'upstream', 'nodes').inner, 'server'))
  const [here = [], containers = []] = servers.map(list => list.map(one => one.args[0]))
  const { nodes } = clusterSchema.parse({})
  expect(here).toEqual(Array.from({ length: nodes }, (_, at) => `127.0.0.1:${firstPort + at + 1}`))
  const ids = ['n1', 'n2', 'n3']
  const members = ids.map(id => parseYaml(nodeSchema, read(`nodes/${id}.yaml`), id).value.members)
  for (const one of members) expect(Object.values(one)).toEqual(containers)
  for (const { args } of servers.flat()) expect(args.slice(1, 3)).toEqual(['max_fails=1', 'fail_timeout=1s'])
  // A container that comes back may have another address.
  for (const { args } of servers[1] ?? []) expect(args[3]).toBe('resolve')
})

test('both configurations include the common rules; from outside nobody reaches /admin', () => {
  for (const door of doors) expect(only(door, 'include').args[0]).toMatch(/(^|\/)nginx\.common\.conf$/)
  expect(only(only(compose, 'location', '/admin').inner, 'return').args).toEqual(['404'])
  // If a location sets one header, it loses all headers that are set outside.
  for (const { inner } of all([...common, ...compose], 'location'))
    expect(all(inner, 'proxy_set_header')).toEqual([])
  expect(only(compose, 'proxy_set_header', 'Authorization').args[1]).toMatch(/^Bearer \$\{ACCESS_TOKEN\}$/)
  expect(only(local, 'listen').args).toEqual(['127.0.0.1:8080'])
})
