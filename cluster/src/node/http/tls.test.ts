import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { createServer as createPlainServer } from 'node:http'
import { Agent, type AgentOptions, createServer } from 'node:https'
import { type AddressInfo, connect as connectTcp, type Server } from 'node:net'
import { join } from 'node:path'
import { duplexPair } from 'node:stream'
import { text } from 'node:stream/consumers'
import { type ConnectionOptions, connect } from 'node:tls'
import { expect, onTestFinished, test, vi } from 'vitest'
import { WebSocketServer } from 'ws'
import { dial } from '../../../../runtime/src/mesh/connect.fixture.ts'
import { inDays, openssl, temporaryFolder, threeLevels, writeTlsFiles } from '../../config/tls.fixture.ts'
import type { TlsSettings } from '../../config/tls-files.ts'
import { loadTls } from '../../config/tls-material.ts'
import { createCa, issueCertificate } from '../../launcher/certificates.ts'
import { parseClientHello } from './client-hello.ts'
import { createHttpServer } from './http-server.ts'
import { requestPeer } from './peer-request.ts'
import { createNodeServer, meshPath, refuseBroken } from './server.ts'
import { peerProtocol, TlsCredentials } from './tls-credentials.ts'
import { serveTls } from './tls-server.ts'

const peerAgent = (options: AgentOptions): Agent =>
  new Agent({ ...options, ALPNProtocols: ['http/1.1', peerProtocol] })

const host = '127.0.0.1'
const [ca, otherCa] = [await createCa(), await createCa()]
const good = { ...(await issueCertificate(ca, [host])), ca: ca.cert }
const renewed = await issueCertificate(ca, [host])
const foreign = await issueCertificate(otherCa, [host])
const expired = await issueCertificate(ca, [host], { notAfter: inDays(-1) })
const misnamed = await issueCertificate(ca, ['n9'])
const credentialsOf = async (contents = good) =>
  new TlsCredentials(await loadTls(writeTlsFiles(contents)), () => undefined)
const put = (body = '') => ({ method: 'PUT', headers: {}, body, signal: new AbortController().signal })

async function listen(server: Server) {
  await once(server.listen(0, host), 'listening')
  onTestFinished(() => void server.close())
  return (server.address() as AddressInfo).port
}

async function start(settings: TlsSettings = writeTlsFiles(good)) {
  const errors: unknown[] = []
  const material = await loadTls(settings, host)
  const tls = new TlsCredentials(material, (level, _, fields) => level === 'error' && errors.push(fields))
  const nodeTls = { credentials: tls, agent: tls.agent, status: () => tls.status() }
  const node = createNodeServer('n1', { admin: 'admin', isShopOpen: true }, { tls: nodeTls })
  serveTls(node.server, tls)
  node.serve(async request => new Response(await request.text()))
  node.upgrades.add(meshPath)
  new WebSocketServer({ server: node.server })
  const port = await listen(node.server)
  return {
    tls,
    errors,
    port,
    url: `http://${host}:${port}/stock/echo`,
    reload: () => tls.poll().then(() => tls.poll()),
  }
}

async function expectServed(port: number, { cert }: { cert: string }, options: ConnectionOptions = {}) {
  const socket = connect({ host, port, ca: [ca.cert, otherCa.cert], ...options })
  await once(socket, 'secureConnect')
  expect(socket.getPeerX509Certificate()?.serialNumber).toBe(new X509Certificate(cert).serialNumber)
  socket.destroy()
}

test.for(['allow', 'prefer', 'require'] as const)('the port in mode %s', async mode => {
  const { url, tls } = await start({ ...writeTlsFiles(good), mode })
  const body = Array.from({ length: 50_000 }, (_, index) => index).join()
  expect(await (await requestPeer(new Agent({ ca: ca.cert }), url, put(body))).text()).toBe(body)
  expect(await (await fetch(url, put(body))).text()).toContain(mode === 'require' ? 'TLS is required' : body)
  expect(tls.status().plaintextConnections).toBe(1)
  expect(tls.agent === undefined).toBe(mode === 'allow')
})

test('a TLS client may offer an unknown upgrade, pipeline requests and close its half', async () => {
  const { port } = await start()
  const request = (more: string) =>
    `PUT /stock/echo HTTP/1.1\r\nHost: n1\r\n${more}Content-Length: 2\r\n\r\nhi`
  const socket = connect({ host, port, ca: ca.cert })
  socket.write(request('Connection: Upgrade\r\nUpgrade: h2c\r\n'))
  await once(socket, 'readable')
  socket.end(request('').repeat(2))
  expect((await text(socket)).match(/200 OK/g)).toHaveLength(3)
})

test('the mesh requires a valid client certificate, also in a resumed session', async () => {
  const { port } = await start()
  // A regenerated CA often has the name of the old one.
  const forged = await issueCertificate(await createCa({}, { ...ca, key: otherCa.key }), [host])
  for (const [own, message] of [
    [{}, /certificate required/],
    [expired, /rejected: .*expired/],
    [foreign, /rejected: .*trusted CA/],
    [forged, /rejected: .*trusted CA/],
  ] as const) {
    const agent = peerAgent({ ...own, ca: ca.cert })
    await expect(dial(port, agent)).rejects.toThrow(message)
    await expect(dial(port, agent)).rejects.toThrow(message)
  }
  await expect(dial(port, undefined)).rejects.toThrow(/TLS is required .*plaintext/)
  await dial(port, (await credentialsOf()).agent)
})

test.for([
  [/TLS .*has expired/, expired],
  [/TLS .*trusted CA/, foreign],
  [/TLS .*not valid for this host name/, misnamed],
  [/TLS .*responded in plaintext/, undefined],
] as const)('links and joins reject a server with %s', async ([message, own]) => {
  const port = await listen(own ? createServer(own) : createPlainServer())
  const { agent } = await credentialsOf()
  await expect(dial(port, agent)).rejects.toThrow(message)
  await expect(requestPeer(agent, `http://${host}:${port}`, put())).rejects.toThrow(message)
})

test('unfinished handshakes are evicted at the connection limit, and closed with the server', async () => {
  const server = createHttpServer({
    serve: (_, response) => response.end(),
    refuse: refuseBroken,
    connections: 2,
  })
  serveTls(server, await credentialsOf())
  const port = await listen(server)
  let open = 0
  for (const bytes of ['\x16', '', '\x16\x03', '']) {
    const socket = connectTcp(port, host).on('error', () => socket.destroy())
    socket.on('close', () => open--).write(bytes)
    open++
    await once(socket, 'connect')
  }
  expect((await requestPeer((await credentialsOf()).agent, `http://${host}:${port}`, put())).status).toBe(200)
  await expect.poll(() => open, { timeout: 60_000 }).toBe(1)
  await once(server.close(), 'close')
})

test('the checks of rejected files back off, and a correction applies at once', async () => {
  const files = writeTlsFiles(good)
  const { tls, port, reload } = await start(files)
  const checks = vi.spyOn(await import('../../config/tls-material.ts'), 'reloadTls')
  onTestFinished(() => checks.mockRestore())
  writeFileSync(files.certFile, renewed.cert)
  for (let poll = 0; poll < 100; poll++) await tls.poll()
  expect(checks).toHaveBeenCalledTimes([1, 2, 4, 8, 16, 32, 64, 96].length)
  writeFileSync(files.keyFile, renewed.key)
  await reload()
  await expectServed(port, renewed)
})

test('missing, half-written and mismatched files are reported once and change nothing', async () => {
  const files = writeTlsFiles(good)
  const { tls, port, errors, reload } = await start(files)
  for (const [change, message] of [
    [() => rmSync(files.certFile), 'no such file'],
    [() => writeFileSync(files.certFile, renewed.cert.slice(0, 300)), 'truncated'],
    [() => writeFileSync(files.certFile, renewed.cert), 'does not match'],
  ] as const) {
    change()
    await tls.poll()
    expect(errors).toEqual([])
    await reload()
    expect(errors.splice(0)).toEqual([{ problem: expect.stringContaining(message) }])
    expect(tls.status().reloadError).toContain(message)
    await expectServed(port, good)
  }
  writeFileSync(files.keyFile, renewed.key)
  await reload()
  expect(tls.status().reloadError).toBeUndefined()
  await expectServed(port, renewed)
})

test('a CA is rotated by swapping a symbolic link, as in a Kubernetes volume', async () => {
  const folder = temporaryFolder()
  const publish = (contents: typeof good) => {
    const version = temporaryFolder()
    writeTlsFiles(contents, version)
    symlinkSync(version, join(folder, '..next'))
    renameSync(join(folder, '..next'), join(folder, '..data'))
  }
  publish(good)
  for (const name of Object.keys(good)) symlinkSync(`..data/${name}`, join(folder, name))
  const { port, tls, reload } = await start(writeTlsFiles({}, folder))
  const bundle = ca.cert + otherCa.cert
  const oldPeer = peerAgent({ ...good, ca: bundle })
  const link = await dial(port, oldPeer)
  publish({ ...foreign, ca: bundle })
  await reload()
  await expectServed(port, foreign)
  link.ping()
  await once(link, 'pong')
  await dial(port, oldPeer)
  publish({ ...foreign, ca: otherCa.cert })
  await Promise.all([reload(), once(link, 'close')])
  await expect(dial(port, oldPeer)).rejects.toThrow('trusted CA')
  await dial(port, tls.agent)
})

test.for([
  [-300, 15, false],
  [-300, 13, true],
  [-0.7, 0.3, false],
  [-0.9, 0.1, true],
] as const)('valid from day %d to day %d: expiring is %s', async ([from, to, isExpiring]) => {
  const own = await issueCertificate(ca, [host], { notBefore: inDays(from), notAfter: inDays(to) })
  expect((await credentialsOf({ ...good, ...own })).status()).toMatchObject({ isExpiring })
})

test('a renewal that fails the handshake is not adopted', async () => {
  const folder = temporaryFolder()
  const { issuer, files } = threeLevels({ issuer: { days: 2 } })
  const { port, tls, reload } = await start(writeTlsFiles(files, folder))
  const next = openssl('next', { issuer, names: `IP:${host}`, extension: 'nsCertType=server' })
  writeTlsFiles({ cert: next.cert + issuer.cert, key: next.key }, folder)
  await reload()
  expect(tls.status()).toMatchObject({
    reloadError: expect.stringContaining('test handshake as a client'),
    expiresAtMs: new X509Certificate(issuer.cert).validToDate.getTime(),
  })
  await dial(port, tls.agent)
})

test('a node survives a server and a client whose CA has an uncommon curve', async () => {
  const { files } = threeLevels({ issuer: { curve: 'brainpoolP256r1' } })
  const { port, tls } = await start(writeTlsFiles({ ...good, ca: ca.cert + files.ca }))
  const other = await listen(createServer(files, (_, response) => response.end()))
  expect((await requestPeer(tls.agent, `http://${host}:${other}`, put())).status).toBe(200)
  await dial(port, peerAgent({ ...files, ca: ca.cert }))
  const client = openssl('client', { curve: 'secp256k1' })
  await expect(dial(port, peerAgent({ ...client, ca: ca.cert }))).rejects.toThrow('TLS client certificate')
})

test('an issuing CA is trusted without its root, its siblings or further usages', async () => {
  const { root, issuer, files } = threeLevels()
  const sibling = openssl('sibling', { issuer: root })
  const serversOnly = openssl('servers', { issuer: root, extension: 'extendedKeyUsage=serverAuth' })
  const mailOnly = openssl('mail', { issuer: root, extension: 'extendedKeyUsage=emailProtection' })
  const { port, tls } = await start(
    writeTlsFiles({ ...files, ca: issuer.cert + serversOnly.cert + mailOnly.cert }),
  )
  await dial(port, tls.agent)
  for (const other of [sibling, serversOnly, mailOnly]) {
    const { cert, key } = openssl('peer', { issuer: other, names: `IP:${host}` })
    const agent = peerAgent({ cert: cert + other.cert + root.cert, key, ca: root.cert })
    await expect(dial(port, agent)).rejects.toThrow('TLS client certificate rejected')
  }
})

test('clients get their own certificate, also for the host that peers use', async () => {
  const folder = temporaryFolder()
  const node = await issueCertificate(ca, [host, 'n1.internal'])
  const { issuer, leaf, files } = threeLevels({
    leaf: { names: `DNS:db.test,IP:${host}`, curve: 'ed25519', days: 2 },
  })
  const contents = { ...good, ...node, serverCert: files.cert, serverKey: files.key }
  const { port, tls, reload } = await start(writeTlsFiles(contents, folder))
  await expectServed(port, leaf, { ca: files.ca })
  await expectServed(port, node, { servername: 'n1.internal' })
  await dial(port, tls.agent)
  await expect(dial(port, new Agent(files))).rejects.toThrow('certificate required')
  expect(tls.status().expiresAtMs).toBe(new X509Certificate(leaf.cert).validToDate.getTime())

  const next = openssl('next', { issuer, names: 'DNS:db.test', extension: 'extendedKeyUsage=serverAuth' })
  writeTlsFiles({ serverCert: next.cert, serverKey: next.key }, folder)
  await reload()
  expect(tls.status().reloadError).toContain('intermediate CA "CN=issuer" is missing')
  writeTlsFiles({ serverCert: next.cert + issuer.cert }, folder)
  await reload()
  await expectServed(port, next, { ca: files.ca, servername: 'db.test', maxVersion: 'TLSv1.2' })
  await expectServed(port, node)
})

test('a ClientHello may be fragmented, incomplete or corrupt', async () => {
  const [socket, wire] = duplexPair()
  const client = connect({ socket, servername: 'db.test', ALPNProtocols: ['h2', 'http/1.1'] })
  const [whole] = (await once(wire, 'data')) as [Buffer]
  client.destroy()
  const record = (body: Buffer) => Buffer.concat([Buffer.of(22, 3, 1, body.length >> 8, body.length), body])
  const fragmented = Buffer.concat(
    [whole.subarray(5, 7), whole.subarray(7, 99), whole.subarray(99)].map(record),
  )
  expect(parseClientHello(fragmented)).toEqual({ serverName: 'db.test', protocols: ['h2', 'http/1.1'] })
  for (let at = 1; at < fragmented.length; at++) {
    expect(parseClientHello(fragmented.subarray(0, at))).toBe('incomplete')
    for (const byte of [0, 255]) parseClientHello(Buffer.from(fragmented).fill(byte, at, at + 1))
  }
  expect(parseClientHello(Buffer.concat(Array(65).fill(record(Buffer.of()))))).toEqual({ protocols: [] })
})
