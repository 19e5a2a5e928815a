/** The only founding member of a grown cluster loses its disk, and starts while the others are down. */

import { renameSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readLayout } from '../../cluster/src/config/stored-layout.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, until } from './cluster.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

let nodes: Nodes
let later: Readonly<Record<string, string>>
const others = ['n2', 'n3']

const get = (id: string, key: string) => asOwner(`${nodes.url(id)}/kv/kv/${key}`)
const has = (id: string, key: string) => until(`${id} serves ${key}`, async () => (await get(id, key)).ok)
const moveAside = (name: string) => renameSync(nodes.data('n1'), join(nodes.folder, name))

async function put(id: string, key: string): Promise<void> {
  expect(await cli('kv', 'put', key, '1', '--url', nodes.url(id))).toMatchObject({ code: 0 })
}

function logs(text: string): Promise<void> {
  return nodes.reaches(
    'n1',
    `n1 logs ${text}`,
    async () => nodes.running('n1')?.said().includes(text) === true,
  )
}

async function expectFenced(): Promise<void> {
  await logs('created a second cluster')
  for (const response of [await get('n1', 'second'), await fetch(`${nodes.url('n1')}/readyz`)])
    expect([response.status, await response.text()]).toEqual([503, expect.stringContaining('To rejoin it')])
}

beforeAll(async () => {
  const members = localMembers(await freeBasePort())
  const { n1, ...joined } = members
  later = joined
  nodes = new Nodes({ members, config: { members: { n1 } } })
  nodes.start('n1')
  await nodes.ready('n1')
  await put('n1', 'original')
  for (const id of others) {
    nodes.configure(id, { later })
    nodes.start(id)
  }
  await until('the cluster has grown', async () =>
    others.every(id => readLayout(nodes.data(id))?.present?.witnesses?.[0]?.length === 3),
  )
})
afterAll(() => nodes.destroy())

test('[ME21] the second cluster stops when the original one returns, and stays stopped after a restart', async () => {
  await nodes.stopAll()
  moveAside('lost')
  nodes.start('n1')
  await nodes.ready('n1')
  await put('n1', 'second')
  for (const id of others) nodes.start(id)
  await expectFenced()
  await has('n2', 'original')
  await nodes.stopAll()
  nodes.start('n1')
  await expectFenced()
  const { stdout } = await cli('status', '--url', nodes.url('n1'))
  expect(stdout).toContain('n1 has stopped serving requests')
  expect(stdout).toMatch(/^n1 .* fenced$/m)
  expect(await cli('backup', join(nodes.folder, 'second.synod'), '--url', nodes.url('n1'))).toMatchObject({
    code: 0,
  })
})

test('[ME21] the remedy returns the founder to the original cluster', async () => {
  await nodes.stop('n1')
  moveAside('second')
  nodes.configure('n1', { later })
  await nodes.startAll()
  await has('n1', 'original')
  expect((await get('n1', 'second')).status).toBe(404)
})

test('[ME20] --begin keeps the second cluster with its data, although the original members run', async () => {
  await nodes.stop('n1')
  nodes.configure('n1', { data: join(nodes.folder, 'second') })
  for (const flags of [['--begin'], []]) {
    nodes.start('n1', {}, flags)
    await logs('lists this node as a member')
    await has('n1', 'second')
    await nodes.stop('n1')
  }
})

test('[ME20] leftover members do not stop a restore', async () => {
  await nodes.stopAll()
  nodes.configure('n1', { data: join(nodes.folder, 'restored') })
  nodes.start('n1', {}, ['--restore', join(nodes.folder, 'second.synod')])
  await nodes.ready('n1')
  for (const id of others) nodes.start(id)
  await logs('lists this node as a member')
  await has('n1', 'second')
  expect(readLayout(join(nodes.folder, 'restored'))?.present?.nodes).toBeUndefined()
})
