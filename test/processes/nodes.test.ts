/** Nodes without a launcher: one process per configuration file, as on separate machines. */

import { execFile } from 'node:child_process'
import { renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { newestClusterVersion } from '@synod/runtime/protocol'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { readLayout } from '../../cluster/src/config/stored-layout.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { nodeFlags } from '../../cluster/src/process/node-flags.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { sourceProgram } from '../build/programs.ts'
import { cli, until } from './cluster.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

let base = 0
let nodes: Nodes
beforeEach(async () => {
  base = await freeBasePort()
  nodes = new Nodes({ members: localMembers(base) })
})
afterEach(() => nodes.destroy())

const url = (id: string) => nodes.url(id)

/** The environment of a node whose wall clock is wrong. */
function hoursAhead(hours: number): Readonly<Record<string, string>> {
  const code = `const { now } = Date; Date.now = () => now() + ${hours * 3_600_000}`
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(code)}` }
}

describe('nodes without a launcher', () => {
  test('find each other, serve, can be inspected by URL, and end with 0 on SIGTERM', async () => {
    // The test build has its own V8 flags, and this test checks those of production.
    await nodes.destroy()
    const command = () => [process.execPath, sourceProgram('cli'), 'node', '--config']
    nodes = new Nodes({ members: localMembers(base), command })
    const started = nodes.ids.map(id => nodes.start(id))
    await nodes.allReady()
    expect(await cli('kv', 'put', 'a', '1', '--url', url('n2'))).toMatchObject({ code: 0, stderr: '' })
    const status = await cli('status', '--url', url('n3'), '--json')
    expect(JSON.parse(status.stdout)).toMatchObject({
      cluster: 'test',
      nodes: nodes.ids.map(id => ({ id, state: 'ready' })),
    })
    for (const { pid } of started) {
      const { stdout } = await promisify(execFile)('ps', ['-o', 'args=', '-p', String(pid)])
      expect(stdout).toContain(nodeFlags.join(' '))
    }
    await nodes.stopAll()
    expect(await Promise.all(started.map(({ ended }) => ended))).toEqual([0, 0, 0])
  })

  const whyNot = async (id: string) => {
    const response = await fetch(`${url(id)}/readyz`)
    return response.status === 503 ? ((await response.json()) as { detail: string }).detail : ''
  }

  test('[ND7] begin when all are there, and say for which they wait; afterwards a majority is enough', async () => {
    const first = nodes.start('n1')
    await until('it waits', () => first.said().includes('majority yet: it is waiting for one of n2 and n3'))
    expect((await fetch(`${url('n1')}/stock/find/1`)).status).toBe(503)
    nodes.start('n2')
    const waits = 'bootstrapping a new cluster requires all its nodes: start n3'
    for (const id of ['n1', 'n2'])
      await until(`${id} waits`, async () => (await whyNot(id)).startsWith(waits))
    expect(first.said()).toContain(waits)
    nodes.start('n3')
    await nodes.allReady()
    await nodes.stopAll()
    for (const id of ['n1', 'n2']) nodes.start(id)
    for (const id of ['n1', 'n2']) await nodes.ready(id)
  })

  test('[ND6] [ND7] two of three lost their data: no second history, no node is ready, and status says why', async () => {
    await nodes.startAll()
    const put = await asOwner(`${url('n1')}/kv/kv/a`, { method: 'PUT', body: '1' })
    expect(put.status).toBe(200)
    await nodes.stopAll()
    renameSync(nodes.data('n1'), `${nodes.data('n1')}.away`)
    rmSync(nodes.data('n2'), { recursive: true })
    for (const id of ['n1', 'n2']) nodes.start(id)
    for (const id of ['n1', 'n2'])
      await until('they wait for n3', async () => (await whyNot(id)).includes('start n3'))
    nodes.start('n3')
    const why = 'n1 and n2 have lost their data'
    const reasons = [why, why, 'this node cannot reach a leader']
    for (const [place, id] of nodes.ids.entries()) {
      await until(`${id} says why`, async () => (await whyNot(id)).startsWith(reasons[place] ?? ''))
    }
    const { stdout } = await cli('status', '--url', url('n3'))
    expect(stdout).toContain('n1 and n2 have lost their data')
    expect(stdout).not.toContain('Committed data is not affected')
    await nodes.stop('n1')
    rmSync(nodes.data('n1'), { recursive: true })
    renameSync(`${nodes.data('n1')}.away`, nodes.data('n1'))
    nodes.start('n1')
    await nodes.allReady()
    expect(await (await asOwner(`${url('n2')}/kv/kv/a`)).json()).toMatchObject({ value: 1 })
  })

  test('[LV3] an emptied node has the cluster version before its actors start', async () => {
    const writtenVersion = (id: string) => readLayout(nodes.data(id))?.written
    await nodes.startAll()
    await expect
      .poll(() => nodes.ids.map(writtenVersion))
      .toEqual([newestClusterVersion, newestClusterVersion, newestClusterVersion])
    expect((await asOwner(`${url('n1')}/kv/kv/a`, { method: 'PUT', body: '1' })).status).toBe(200)
    for (const id of ['n2', 'n3']) await nodes.stop(id)
    rmSync(nodes.data('n3'), { recursive: true })
    const waiting = nodes.start('n3')
    await expect.poll(() => writtenVersion('n3')).toBe(newestClusterVersion)
    expect(waiting.said()).not.toContain('new incarnation')
    await nodes.stop('n3', 'SIGKILL')
    for (const id of ['n2', 'n3']) nodes.start(id)
    await nodes.allReady()
    expect(await (await asOwner(`${url('n3')}/kv/kv/a`)).json()).toMatchObject({ value: 1 })
    await nodes.verified()
  })

  test('[LV6] after --begin, a request that needs all initial members names the absent one', async () => {
    const createToken = () => cli('token', 'create', 'web', '--write', 'kv', '--url', url('n1'))
    for (const id of ['n1', 'n2']) nodes.start(id, {}, ['--begin'])
    for (const id of ['n1', 'n2']) await nodes.ready(id)
    expect((await createToken()).stderr).toContain('initial members are running: no response from n3')
    nodes.start('n3')
    await nodes.ready('n3')
    expect(await createToken()).toMatchObject({ code: 0 })
  })

  test('[LV8] a proposed cluster ID survives a crash only in a folder with data', async () => {
    const proposedId = () => readLayout(nodes.data('n1'))?.proposedId
    nodes.start('n1')
    await expect.poll(proposedId).toBeDefined()
    const unused = proposedId()
    await nodes.stop('n1', 'SIGKILL')
    for (const id of ['n1', 'n2']) nodes.start(id, {}, ['--begin'])
    await nodes.ready('n1')
    await expect.poll(() => readLayout(nodes.data('n1'))).not.toHaveProperty('mayBeEmpty')
    const reported = proposedId()
    expect([unused, undefined]).not.toContain(reported)
    await nodes.stop('n1', 'SIGKILL')
    for (const id of ['n1', 'n3']) nodes.start(id)
    for (const id of nodes.ids) await expect.poll(() => readLayout(nodes.data(id))?.id).toBe(reported)
  })

  test('a node with another secret is not accepted', async () => {
    writeFileSync(join(nodes.folder, 'other'), 'a secret that nobody else knows\n')
    nodes.configure('n3', { secretFile: 'other' })
    const first = nodes.start('n1', {}, ['--begin'])
    nodes.start('n2')
    await Promise.all(['n1', 'n2'].map(id => nodes.ready(id)))
    nodes.start('n3')
    await until('the log says why', () => /"peer":"n3","why":"[^"]*wrong cluster secret/.test(first.said()))
    expect((await fetch(`${url('n3')}/readyz`)).status).toBe(503)
  })

  test('[ND9] on a public address, or with an access token, the shop needs a token too', async () => {
    nodes.configure('n1', { listen: `0.0.0.0:${base + 1}` })
    nodes.start('n1')
    await until('it listens', async () => (await fetch(`${url('n1')}/healthz`)).status === 200)
    expect((await fetch(`${url('n1')}/stock/find/1`)).status).toBe(401)
    await nodes.stop('n1')
    nodes.configure('n1', { access: { tokenFile: 'token' } })
    nodes.start('n1')
    await until('it listens', async () => (await fetch(`${url('n1')}/healthz`)).status === 200)
    expect((await fetch(`${url('n1')}/stock/find/1`)).status).toBe(401)
    const shown = { Authorization: 'Bearer a token that callers show' }
    expect((await fetch(`${url('n1')}/stock/find/1`, { headers: shown })).status).toBe(503)
  })

  test('a node with a remote peer needs TLS or consent', async () => {
    nodes.configure('n1', { later: { n4: 'n4.synod.invalid:8001' } })
    const refused = nodes.start('n1')
    expect(await refused.ended).toBe(2)
    expect(refused.said()).toContain('SYNOD_ALLOW_PLAINTEXT=true')
  })

  test('with different configurations do not talk, and status shows the difference', async () => {
    nodes.configure('n3', { keyspaces: { kv: { shards: 5 } } })
    for (const id of nodes.ids) nodes.start(id, {}, ['--begin'])
    await Promise.all(['n1', 'n2'].map(id => nodes.ready(id)))
    const seen = async () => JSON.parse((await cli('status', '--url', url('n1'), '--json')).stdout)
    await until('both links to n3 are refused', async () => (await seen()).disagreements.length === 2)
    const [first] = (await seen()).disagreements as readonly string[]
    expect(first).toMatch(
      /^n1 – n3: give both nodes the same keyspaces: n\d has kv: \{ shards: \d \}, n\d kv: \{ shards: \d \}$/,
    )
    const { stdout } = await cli('status', '--url', url('n3'))
    expect(stdout).toContain(`mismatch ${first}`)
    for (const id of ['n1', 'n3']) expect(nodes.running(id)?.said()).toContain('disagree: give both nodes')
    expect((await fetch(`${url('n3')}/readyz`)).status).toBe(503)
    await nodes.stop('n3')
    nodes.configure('n3')
    rmSync(nodes.data('n3'), { recursive: true })
    nodes.start('n3')
    await nodes.ready('n3')
    await until('all agree', async () => (await seen()).disagreements.length === 0)
  })

  test('[ME1, ME23, ME24] one on the folder of another is not taken in; one with a wrong clock replaces a dead one, whose disk is then rejected', async () => {
    await nodes.startAll()
    const later = { n4: `127.0.0.1:${base + 4}` }
    nodes.configure('n4', { later, data: nodes.data('n2') })
    const wrong = nodes.start('n4')
    expect(await wrong.ended).not.toBe(0)
    expect(wrong.said()).toContain('in use by another process; stop that one first')
    const drain = (...args: readonly string[]) => cli('drain', ...args, '--url', url('n1'))
    expect((await drain('n4')).stderr).toContain('there is no node n4; known nodes: n1, n2, n3')
    expect((await drain('n3')).stderr).toContain('2 nodes would be left, but groups have 3 members')

    await nodes.stop('n3', 'SIGKILL')
    const status = async () => (await cli('status', '--url', url('n1'))).stdout
    await until('n3 is missed', async () => /replace it \(.* replace n3 NEW_NODE --url /.test(await status()))
    const replace = (...args: readonly string[]) => cli('replace', 'n3', ...args, '--url', url('n1'))
    expect((await replace()).stderr).toContain('replace n3 NAME --url')
    expect((await replace('n2')).stderr).toContain('n2 is already a member')
    expect(await replace('n4', '--wait', '0')).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/later: \{ n4: HOST:PORT \}.*n4 has not joined within 0 s, so n3 keeps/s),
    })
    nodes.configure('n4', { later })
    nodes.start('n4', hoursAhead(5))
    expect(await replace('n4')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^n4 has joined\n.*n4 has replaced n3, .* erase its disk\n$/s),
    })
    await until('its clock is named', async () => (await status()).includes('n4 is 5.0 h ahead'))
    // The second start finds the rejection in the folder.
    for (let start = 0; start < 2; start++) {
      await nodes.stop('n3', 'SIGKILL')
      const returned = nodes.start('n3')
      await until('n3 is rejected', async () =>
        /stopped serving requests: n3 was replaced/.test(returned.said()),
      )
      for (const path of ['/readyz', '/kv/kv/a']) {
        const response = await asOwner(url('n3') + path)
        expect([response.status, await response.text()]).toEqual([
          503,
          expect.stringContaining('drain n3 --back'),
        ])
      }
      expect(returned.said()).not.toContain('resumes from its durable state')
    }
    expect((await drain('n3', '--back')).stdout).toMatch(/n3 is back in service\n$/)
    await nodes.ready('n3')
    await nodes.stop('n4')
  })

  test('an invalid file ends the node with 2 and names the line', async () => {
    writeFileSync(nodes.file('n1'), 'cluster: test\nnode: n1\nmembrs: {}\n')
    const { ended, said } = nodes.start('n1')
    expect(await ended).toBe(2)
    expect(said()).toContain(`${nodes.file('n1')}:3: unknown key "membrs"; did you mean "members"?`)
  })
})
