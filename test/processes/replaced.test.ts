/** The machines with which a cluster began are replaced, and nobody needs them any more. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { asOwner } from '../as-owner.fixture.ts'
import { RealCluster, until } from './cluster.fixture.ts'

let cluster: RealCluster
beforeAll(async () => {
  cluster = await RealCluster.start('--faults')
})
afterAll(() => cluster.destroy())

test('[ME6, AM23] a node restarts although most of the first nodes are gone for good', async () => {
  for (const args of ['join', 'join', 'drain n1', 'drain n2']) {
    const [verb = '', ...rest] = args.split(' ')
    expect(await cluster.cli(verb, ...rest)).toMatchObject({ code: 0, stderr: '' })
  }
  const { witnesses } = (await (await asOwner(`${cluster.url(2)}/admin/map`)).json()) as {
    readonly witnesses: readonly (readonly string[])[]
  }
  expect(witnesses.map(list => list.toSorted())).toEqual([['n3', 'n4', 'n5']])
  for (const node of ['n1', 'n2']) await cluster.fault({ kind: 'kill', node })
  const killed = await cluster.signal('n4', 'SIGKILL')
  await until('n4 takes part again', async () => {
    const n4 = (await cluster.nodes()).find(({ id }) => id === 'n4')
    return n4?.state === 'ready' && n4.pid !== killed && (await fetch(`${n4.url}/readyz`)).ok
  })
})

test('[ME8] a rolling restart and its confirmation skip the nodes that have left', async () => {
  const { code, stdout } = await cluster.cli('upgrade', '--restart', '--confirm')
  expect(stdout.match(/^n\d(?= restarted)/gm)).toEqual(['n3', 'n4', 'n5'])
  expect(stdout).toContain('All nodes run')
  expect(code).toBe(0)
})

test('[ME23] a launcher starts although the disk of a replaced node is rejected', async () => {
  await cluster.fault({ kind: 'kill', node: 'n5' })
  expect(await cluster.cli('replace', 'n5')).toMatchObject({ code: 0 })
  await cluster.stop()
  await cluster.start('--faults')
  expect(await (await fetch(`${cluster.url(4)}/readyz`)).text()).toContain('n5 was replaced')
  await cluster.verified()
})
