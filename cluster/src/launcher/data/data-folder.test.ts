import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { clusterLine } from '../../config/command.ts'
import { loadClusterConfig } from '../../config/config.ts'
import { ownerOf } from '../running.ts'
import { keepPort, refuseStrangers, settleLayout, takeFolder, usualPort } from './data-folder.ts'
import { Replacement } from './replacement.ts'

let data = ''
beforeEach(() => {
  data = mkdtempSync(join(tmpdir(), 'synod-folder-'))
})
afterEach(() => rmSync(data, { recursive: true }))

function config(text: string, nodes = 3) {
  writeFileSync(join(data, 'cluster.yaml'), text)
  return loadClusterConfig('cluster.yaml', { nodes, data }, data)
}
const settle = (text: string, nodes?: number) => settleLayout(data, config(text, nodes))
const layoutFile = () => readFileSync(join(data, 'layout.json'), 'utf8')

describe('a configuration file that leaves groups to the defaults', () => {
  test('keeps those of the folder', () => {
    const made = settle('keyspaces: { payment: { groups: 1 }, kv: { groups: 3 } }')
    expect(settle('deadlineMs: 5000')).toEqual(made)
    expect(settle('keyspaces: { kv: { shards: 3 } }')).toEqual(made)
    expect(settle('keyspaces: { payment: { replicas: 3 } }')).toEqual(made)
  })

  test('keeps replicas that were taken from the host keyspace', () => {
    const made = settle('keyspaces: { orders: { replicas: 1 } }')
    expect(made.keyspaces.payment).toMatchObject({ groups: 'orders', replicas: 1 })
    expect(settle('keyspaces: { orders: { replicas: 1 }, kv: {} }')).toEqual(made)
  })

  test('accepts a folder from before shards could share a group', () => {
    settle('')
    const made = { shards: 3, replicas: 3, replication: 'paxos', partition: 'hash', concurrency: '2pl' }
    const names = ['orders', 'stock', 'payment', 'kv']
    const keyspaces = Object.fromEntries(names.map(name => [name, made]))
    writeFileSync(join(data, 'layout.json'), JSON.stringify({ ...JSON.parse(layoutFile()), keyspaces }))
    const now = { shards: 3, groups: 3, replicas: 3, replication: 'paxos' }
    expect(settle('deadlineMs: 5000').keyspaces).toEqual(Object.fromEntries(names.map(name => [name, now])))
  })

  test('keeps the replication of the folder, and cannot change it', () => {
    const made = settle('')
    const kv = { ...made.keyspaces.kv, replication: 'other' }
    const other = { ...made, keyspaces: { ...made.keyspaces, kv } }
    writeFileSync(join(data, 'layout.json'), JSON.stringify(other))
    expect(settle('keyspaces: { kv: { shards: 3 } }')).toEqual(other)
    expect(() => settle('keyspaces: { kv: { replication: paxos } }')).toThrow(
      'with other settings; use keyspaces: { kv: { replication: other } } in the configuration',
    )
  })
})

describe('a configuration that does not fit its folder', () => {
  const rest = 'or use another --data, or --fresh, which deletes the data'

  test.each([
    [
      'keyspaces: { payment: { groups: 1 } }',
      'keyspaces: { payment: { groups: orders } }',
      'with other settings; use keyspaces: { payment: { groups: 1 } } in the configuration',
    ],
    [
      'keyspaces: { books: { shards: 6 }, kv: { groups: 3 } }',
      'keyspaces: { books: { shards: 3 }, kv: { groups: 1 } }',
      'with other settings; use keyspaces: { kv: { groups: 3 }, books: { shards: 6 } } in the configuration',
    ],
    [
      'keyspaces: { books: { replicas: 1 } }',
      '',
      'with other settings; use keyspaces: { books: { shards: 3, groups: 3, replicas: 1, replication: paxos } } in the configuration',
    ],
    [
      '',
      'keyspaces: { books: {} }',
      `without keyspace books; omit it (${clusterLine('keyspace', 'add', 'books')} adds it later)`,
    ],
    ['cluster: a', 'cluster: b', 'for cluster a, not b; use the same name'],
  ])('%s, then %s', (made, asked, misfit) => {
    settle(made)
    const before = layoutFile()
    expect(() => settle(asked)).toThrow(`${data} was created ${misfit}, ${rest}`)
    expect(layoutFile()).toBe(before)
  })

  test('first gets an error about the number of nodes', () => {
    settle('', 1)
    expect(() => settle('')).toThrow(`${data} was created with nodes: 1, not 3; use the same number, ${rest}`)
  })

  test('fits after the suggested change', () => {
    const made = settle('keyspaces: { payment: { groups: 1 } }')
    expect(() => settle('keyspaces: { payment: { groups: 2 } }')).toThrow('{ payment: { groups: 1 } }')
    expect(settle('keyspaces: { payment: { groups: 1 } }')).toEqual(made)
  })
})

test('a half-written file is not mistaken for a foreign one', () => {
  writeFileSync(join(data, 'launcher.lock.123'), '')
  expect(() => refuseStrangers(data)).not.toThrow()
  writeFileSync(join(data, 'thesis.123'), '')
  expect(() => refuseStrangers(data)).toThrow('it contains thesis.123')
})

test('the owner of a file is shown by name if there is one', () => {
  const users = join(data, 'passwd')
  const own = String(process.getuid?.())
  writeFileSync(users, `other:x:${own}1:0::/:/bin/sh\nada:x:${own}:0::/:/bin/sh\n`)
  expect(ownerOf(data, users)).toBe('ada')
  expect(ownerOf(data, join(data, 'none'))).toBe(`user ${own}`)
})

test('a folder keeps the base port of its last start, unless another one is given', () => {
  const port = (text = '', flags = {}) => {
    writeFileSync(join(data, 'cluster.yaml'), text)
    return loadClusterConfig('cluster.yaml', { data, ...flags }, data, usualPort).port
  }
  expect(port()).toBe(8000)
  keepPort(data, 19_000)
  expect(port()).toBe(19_000)
  expect(port('port: 9000')).toBe(9000)
  expect(port('port: 9000', { port: 9100 })).toBe(9100)
  keepPort(data, 8000)
  expect(port()).toBe(8000)
})

describe('other entries of a data folder', () => {
  /** As `start --fresh` does. */
  function empty(folder: string) {
    const replacement = new Replacement(folder)
    replacement.begin(['n1'], [])
    replacement.install()
    replacement.commit()
  }

  function create(...paths: string[]) {
    for (const path of paths) {
      mkdirSync(dirname(join(data, path)), { recursive: true })
      writeFileSync(join(data, path), '')
    }
    return () => paths.filter(path => existsSync(join(data, path)))
  }

  test.each([
    'lost+found/1',
    '.DS_Store',
    '._port',
    'Thumbs.db',
    'n1/lost+found/1',
    '.synod/seats/node.db',
    '.synod/chat/a/node.db',
  ])('%s neither blocks a start nor is deleted', path => {
    const folder = path.startsWith('.synod') ? '.synod' : '.'
    const remaining = create(path)
    takeFolder(join(data, folder))
    const own = create(`${folder}/n1/node.db`, `${folder}/n1/node.yaml`)
    empty(join(data, folder))
    expect([remaining(), own()]).toEqual([[path], []])
  })

  test("an application's folder that is named like a node is neither deleted nor taken", () => {
    settle('')
    const remaining = create('n1/node.db', 'n4/node.db')
    empty(data)
    expect(remaining()).toEqual(['n4/node.db'])
    expect(() => settle('', 5)).toThrow('n4 contains data that does not belong to this cluster')
  })

  test('a start makes existing files private', () => {
    settle('')
    create('launcher.log', 'dashboard/traces.db')
    const paths = ['launcher.log', 'dashboard', 'cluster.yaml'].map(name => join(data, name))
    for (const path of paths) chmodSync(path, 0o755)
    takeFolder(data)
    expect(paths.map(path => statSync(path).mode & 0o777)).toEqual([0o700, 0o700, 0o755])
  })
})
