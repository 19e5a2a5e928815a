/** Nodes whose configurations name only the founding members and themselves. The tests build on each other. */

import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, until } from './cluster.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

let base: number
let nodes: Nodes
const addresses: Record<string, string> = {}

/** `slot` names the files of the process, and differs from `node` for a duplicate. */
function start(slot: string, offset: number, node = slot) {
  addresses[slot] = `127.0.0.1:${base + offset}`
  const [members, own] = [localMembers(base), { [node]: addresses[slot] }]
  const places = node in members ? { members: { ...members, ...own } } : { members, later: own }
  nodes.configure(slot, { node, shop: false, ...places })
  return nodes.start(slot)
}

async function replace(old: string, next: string, offset: number) {
  start(next, offset)
  await nodes.ready(next)
  const where = ['--url', nodes.url(next), '--secret-file', join(nodes.folder, 'secret')]
  expect(await cli('replace', old, next, ...where)).toMatchObject({ code: 0 })
  await nodes.stop(old)
}

async function loseDisk(id: string, offset: number) {
  await nodes.stop(id, 'SIGKILL')
  rmSync(nodes.data(id), { recursive: true })
  start(id, offset)
  await nodes.ready(id)
  expect(await nodes.standing(id)).toMatchObject({ amnesiac: true })
  expect(await (await asOwner(`${nodes.url(id)}/kv/kv/a`)).json()).toMatchObject({ value: 7 })
}

async function isListed(id: string, by: string) {
  const status = (await nodes.admin(new URL('/admin/status', nodes.url(by)))) as {
    nodes: { id: string; url: string }[]
  }
  return status.nodes.some(node => node.id === id && node.url === nodes.url(id))
}

beforeAll(async () => {
  base = await freeBasePort()
  nodes = new Nodes({ members: Object.assign(addresses, localMembers(base)), config: { shop: false } })
  await nodes.startAll()
  await nodes.admin(new URL('/kv/kv/a', nodes.url('n1')), { method: 'PUT', body: '7' })
})
afterAll(() => nodes.destroy())

test('[ME12] a founding member recovers from an empty disk after another one was replaced', async () => {
  await replace('n3', 'n4', 4)
  await loseDisk('n1', 1)
})

test.each(['n1', 'n4'])('[ME14] a second %s exits, and the first one keeps its place', async id => {
  const { incarnation } = await nodes.standing(id)
  const second = start(`second-${id}`, 5, id)
  expect(await second.ended).toBe(2)
  expect(second.said()).toContain(`another ${id} runs at ${addresses[id]}`)
  expect(await nodes.standing(id)).toMatchObject({ incarnation })
  expect(await isListed(id, 'n2')).toBe(true)
})

test('[ME13] a founding and a joined member move while the directory needs them for its quorum', async () => {
  await Promise.all([nodes.stop('n2'), nodes.stop('n4')])
  start('n2', 5)
  start('n4', 3)
  await Promise.all([nodes.ready('n2'), nodes.ready('n4')])
  await until('both know the new addresses', async () => (await isListed('n2', 'n4')) && isListed('n4', 'n2'))
})

test('[ME12] nodes recover from empty disks after all founding members were replaced', async () => {
  await replace('n2', 'n5', 4)
  await replace('n1', 'n6', 5)
  await loseDisk('n4', 3)
  await loseDisk('n6', 5)
})
