/** A plaintext cluster moves to TLS. Its nodes reach each other through recording proxies. The tests build on each other. */

import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { connect, createServer, type Server } from 'node:net'
import { join } from 'node:path'
import { getCACertificates, setDefaultCACertificates } from 'node:tls'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { type Contents, inDays, writeTlsFiles } from '../../cluster/src/config/tls.fixture.ts'
import type { TlsMode } from '../../cluster/src/config/tls-files.ts'
import { createCa, issueCertificate } from '../../cluster/src/launcher/certificates.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import type { TlsStatus } from '../../cluster/src/node/metrics/tls-metrics.ts'
import { asOwner } from '../as-owner.fixture.ts'
import { cli, until } from './cluster.fixture.ts'
import { CountedLoad, send } from './counted-load.fixture.ts'
import { localMembers, Nodes } from './nodes.fixture.ts'

const host = '127.0.0.1'
const [oldCa, newCa] = [await createCa(), await createCa()]
const bundle = oldCa.cert + newCa.cert
const defaultCas = getCACertificates()
const modes = new Map<string, TlsMode | undefined>()
const proxies: Server[] = []
/** One entry for each direction of each connection. */
const streams: Buffer[][] = []
let proxyBase: number
let base: number
let nodes: Nodes
let load: CountedLoad

const portOf = (id: string) => base + Number(id.slice(1))

/** The test's own requests bypass the proxies. */
class ProxiedNodes extends Nodes {
  override url(node: string | number): string {
    const id = typeof node === 'number' ? `n${(node % 3) + 1}` : node
    return `${modes.get(id) ? 'https' : 'http'}://${host}:${portOf(id)}`
  }
}

async function startProxy(number: number) {
  const proxy = createServer({ noDelay: true }, client => {
    const server = connect({ host, port: base + number, noDelay: true })
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      const chunks: Buffer[] = []
      streams.push(chunks)
      from
        .on('data', (chunk: Buffer) => chunks.push(chunk))
        .on('error', () => to.destroy())
        .pipe(to)
    }
  })
  proxies.push(proxy)
  await once(proxy.listen(proxyBase + number, host), 'listening')
}

const write = (id: string, contents: Contents) => writeTlsFiles(contents, join(nodes.folder, `${id}-tls`))

async function restart(id: string, mode: TlsMode | undefined, more = {}) {
  await nodes.stop(id)
  modes.set(id, mode)
  const tls = mode && { certFile: `${id}-tls/cert`, keyFile: `${id}-tls/key`, caFile: `${id}-tls/ca`, mode }
  nodes.configure(id, { listen: `${host}:${portOf(id)}`, tls, ...more })
  return nodes.start(id)
}

async function status(id = 'n3') {
  const files = ['--secret-file', join(nodes.folder, 'secret'), '--ca-file', join(nodes.folder, 'bundle')]
  const { stdout, stderr } = await cli('status', '--url', nodes.url(id), ...files)
  return stdout + stderr
}

const tlsOf = async (id: string) =>
  ((await nodes.admin(new URL('/admin/status', nodes.url(id)))) as { tls: TlsStatus }).tls

async function isCaptured(value: string) {
  const bytes = () => streams.flat().reduce((sum, chunk) => sum + chunk.length, 0)
  const [before, body] = [bytes(), JSON.stringify(value.repeat(2_000))]
  await send(nodes, 0, '/kv/kv/captured', { method: 'PUT', body })
  expect(bytes() - before).toBeGreaterThan(body.length)
  return streams.some(chunks => Buffer.concat(chunks).includes(value))
}

beforeAll(async () => {
  setDefaultCACertificates([oldCa.cert, newCa.cert])
  proxyBase = await freeBasePort()
  await Promise.all([1, 2, 3, 4].map(startProxy))
  base = await freeBasePort()
  nodes = new ProxiedNodes({ members: localMembers(proxyBase) })
  writeFileSync(join(nodes.folder, 'bundle'), bundle)
  for (const id of nodes.ids) {
    write(id, { ...(await issueCertificate(oldCa, [host])), ca: oldCa.cert })
    await restart(id, undefined)
  }
  await nodes.allReady()
  load = await CountedLoad.create(nodes)
})
afterAll(async () => {
  await nodes.destroy()
  for (const proxy of proxies) proxy.close()
  setDefaultCACertificates(defaultCas)
})

test('control: a capture of the plaintext mesh contains a stored value', async () => {
  expect(await isCaptured('stored in plaintext')).toBe(true)
})

test('a node that skips two steps gets no link, and both ends say why', async () => {
  const node = await restart('n3', 'require')
  await until('n3 logs the cause', async () => node.said().includes('responded in plaintext'))
  await until('status shows the cause', async () =>
    /n1 cannot connect to n3: TLS is required/.test(await status('n1')),
  )
  await restart('n3', undefined)
  await nodes.ready('n3')
})

test.for([
  ['off', 'allow'],
  ['allow', 'prefer'],
  ['prefer', 'require'],
] as const)('a rolling restart from %s to %s loses no write', async ([before, mode]) => {
  streams.length = 0
  await load.during(async () => {
    for (const id of nodes.ids) {
      await restart(id, mode)
      await nodes.ready(id)
      if (id === 'n1') expect(await status()).toMatch(new RegExp(`n1: ${mode}.*\\n.*n2: ${before}`))
    }
  })
  expect(await load.storedIn(nodes)).toEqual(load.acknowledged)
})

test('a capture of the TLS mesh contains no stored value', async () => {
  expect(await isCaptured('stored with TLS')).toBe(false)
})

test('the CA is replaced under load without a restart', async () => {
  const trust = async (id: string, ca: string, count: number) => {
    write(id, { ca })
    await until(`${id} has ${count} CAs`, async () => (await tlsOf(id)).trustedCas === count)
  }
  const renew = async (id: string) => {
    const own = await issueCertificate(newCa, [host])
    write(id, own)
    const { serialNumber } = new X509Certificate(own.cert)
    await until(`${id} has reloaded`, async () => (await tlsOf(id)).serialNumber === serialNumber)
  }
  await load.during(async () => {
    await Promise.all(nodes.ids.map(id => trust(id, bundle, 2)))
    await Promise.all(nodes.ids.map(renew))
    await Promise.all(nodes.ids.map(id => trust(id, newCa.cert, 1)))
  })
  expect(await load.storedIn(nodes)).toEqual(load.acknowledged)
})

test('status and metrics report rejected files and a near expiry', async () => {
  const metrics = async () => (await asOwner(`${nodes.url('n2')}/metrics`)).text()
  const notAfter = inDays(3)
  const { cert, key } = await issueCertificate(newCa, [host], { notBefore: inDays(-90), notAfter })
  write('n2', { cert })
  await until('the reload fails', async () => (await metrics()).includes('\nsynod_tls_reload_failing 1'))
  expect(await status()).toMatch(/n2: require.*reload failed: .*does not match the private key/)
  write('n2', { key })
  await until('status warns', async () => (await status()).includes('A TLS certificate needs renewal'))
  expect(await metrics()).toContain(`expiry_timestamp_seconds ${Math.floor(notAfter.getTime() / 1_000)}`)
})

test('a node joins only with a valid certificate, and no connection was plaintext', async () => {
  const start = () => restart('n4', 'require', { later: { n4: `${host}:${proxyBase + 4}` } })
  for (const [own, cause] of [
    [await issueCertificate(newCa, ['n9']), 'host name 127.0.0.1'],
    [await issueCertificate(newCa, [host], { notAfter: inDays(-1) }), 'expired on'],
  ] as const) {
    write('n4', { ...own, ca: newCa.cert })
    const rejected = await start()
    expect(await rejected.ended).toBe(2)
    expect(rejected.said()).toContain(cause)
  }
  write('n4', { ...(await issueCertificate(oldCa, [host])), ca: oldCa.cert })
  const node = await start()
  await until('n4 logs the cause', async () => /unreachable: TLS .*trusted CA/.test(node.said()))
  write('n4', { ...(await issueCertificate(newCa, [host])), ca: newCa.cert })
  await nodes.ready('n4')
  expect(await isCaptured('stored with TLS')).toBe(false)
  const handshakeRecord = 22
  expect(new Set(streams.flatMap(([first]) => first?.[0] ?? []))).toEqual(new Set([handshakeRecord]))
})
