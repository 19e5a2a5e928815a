/** The CLI and the client against servers with valid and invalid certificates. */
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer, type RequestListener } from 'node:http'
import { createServer as createTlsServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect } from '@synod/cluster/client'
import { socketTo, troubleWith } from '@synod/cluster/client/dial.ts'
import { checkedTls } from '@synod/cluster/client/options.ts'
import { threeLevels } from '@synod/cluster/config/tls.fixture.ts'
import { advertisedNodes, trustCaFile } from '@synod/cluster/config/tls-client.ts'
import { type Credentials, createCa, issueCertificate } from '@synod/cluster/launcher/certificates.ts'
import { afterAll, afterEach, expect, onTestFinished, test } from 'vitest'
import { callAny } from '../admin-client/call-node.ts'
import { findCluster } from '../admin-client/find-cluster.ts'
import { cluster } from './program.fixture.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-tls-'))
const caFile = join(folder, 'ca.crt')
const ca = await createCa()
const hosts = ['127.0.0.1']
const valid = await issueCertificate(ca, hosts)
writeFileSync(caFile, ca.cert)
afterEach(() => trustCaFile(undefined))
afterAll(() => rmSync(folder, { recursive: true }))

const nodes = ['n1', 'n2'].map(id => ({ id, url: `http://${id}.test:8001` }))

async function serve(credentials: Credentials | undefined) {
  const respond: RequestListener = (_request, response) =>
    response.setHeader('Content-Type', 'application/json').end(JSON.stringify({ nodes }))
  const server = credentials ? createTlsServer(credentials, respond) : createServer(respond)
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return `https://127.0.0.1:${(server.address() as AddressInfo).port}`
}

test.each([
  ['has expired', await issueCertificate(ca, hosts, { notAfter: new Date(Date.now() - 60_000) })],
  ['not valid for this host name', await issueCertificate(ca, ['other.test'])],
  ['not signed by a trusted CA', await issueCertificate(await createCa(), hosts)],
  ['responded in plaintext', undefined],
])('the error says "%s", and a write goes to the next node', async (cause, credentials) => {
  const url = await serve(credentials)
  expect(await cluster('nodes', '--url', url, '--ca-file', caFile)).toMatchObject({
    code: 1,
    err: expect.stringContaining(cause),
  })
  const [error] = await once(socketTo(url, undefined, 60_000, { ca: [ca.cert] }), 'error')
  expect(troubleWith(url, error)).toContain(cause)

  const both = [url, await serve(valid)].map(url => ({ id: url, url }))
  const found = { nodes: both, launcher: undefined, token: undefined }
  expect(await callAny(found, '/kv/kv/a', { method: 'PUT' })).toMatchObject({ status: 200 })
})

test('a CA file without a certificate is a usage error', async () => {
  const keyFile = join(folder, 'ca.key')
  writeFileSync(keyFile, ca.key)
  expect(await cluster('nodes', '--url', await serve(valid), '--ca-file', keyFile)).toMatchObject({
    code: 2,
    err: expect.stringContaining(`--ca-file: ${keyFile}: `),
  })
})

test('with a CA file, a bare port and advertised addresses use TLS', async () => {
  const found = await findCluster({ url: new URL(await serve(valid)).port, caFile })
  expect(found.nodes.map(({ url }) => url)).toEqual(['https://n1.test:8001', 'https://n2.test:8001'])
})

test('without a CA file, only a plaintext cluster behind a proxy keeps its addresses', () => {
  expect(advertisedNodes('https://proxy.test', { nodes })).toEqual(nodes)
  const [first] = advertisedNodes('https://proxy.test', { nodes, tls: { mode: 'allow' } })
  expect(first?.url).toBe('https://n1.test:8001')
})

test('the client rejects a CA without an https: URL', async () => {
  const url = (await serve(undefined)).replace('https:', 'http:')
  expect(() => connect([url], { ca: ca.cert }).close()).toThrow('ca requires https:// URLs')
  connect([url, await serve(valid)], { ca: ca.cert }).close()
})

test.each([
  [403, 'keyspace permissions or the operator role'],
  [503, 'cannot verify the token'],
])('the client explains HTTP status %i in terms of the token', (status, cause) => {
  expect(troubleWith('https://n1.test', Object.assign(new Error('rejected'), { status }))).toContain(cause)
})

test.for(['P-256', 'brainpoolP256r1'])('commands and clients trust an issuing CA with %s', async curve => {
  const { issuer, files } = threeLevels({ issuer: { curve } })
  const url = await serve(files)
  const [error] = await once(
    socketTo(url, undefined, 60_000, checkedTls([url], { ca: issuer.cert })),
    'error',
  )
  expect(troubleWith(url, error)).toContain('HTTP status 200')
  const issuerFile = join(folder, 'issuer.crt')
  writeFileSync(issuerFile, issuer.cert + ca.cert)
  trustCaFile(issuerFile)
  expect((await fetch(url)).ok).toBe(true)
  expect((await fetch(await serve(valid))).ok).toBe(true)
  trustCaFile(caFile)
  await expect(fetch(await serve(files))).rejects.toThrow('fetch failed')
})
