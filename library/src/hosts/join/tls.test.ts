import { X509Certificate } from 'node:crypto'
import { createServer } from 'node:http'
import { createServer as createHttpsServer, type RequestOptions } from 'node:https'
import { createSecureContext, getCACertificates, setDefaultCACertificates } from 'node:tls'
import { inDays, temporaryFolder, threeLevels, writeTlsFiles } from '@synod/cluster/config/tls.fixture.ts'
import { createCa, issueCertificate } from '@synod/cluster/launcher/certificates.ts'
import { peerProtocol } from '@synod/cluster/node/http/tls-credentials.ts'
import { expect, onTestFinished, test } from 'vitest'
import { connect } from '../connect/connect.ts'
import { configOf } from './join-options.ts'
import type { TlsOptions } from './member-tls.ts'
import { Counter, get, members, token } from './tls.fixture.ts'

const authority = await createCa()
const ca = authority.cert
const hosts = ['127.0.0.1', 'app.test']
const own = { ...(await issueCertificate(authority, hosts)), ca }
const shortLived = await issueCertificate(authority, hosts, { notAfter: inDays(3) })
const expiry = ({ cert }: { cert: string }) => new X509Certificate(cert).validToDate.getTime() / 1_000

async function reportedExpiry(address: string, options: RequestOptions = { ca }): Promise<number> {
  const metrics = await get(`https://${address}/_synod/metrics`, options)
  return Number(/^synod_tls_certificate_expiry_timestamp_seconds\S* (\S+)/m.exec(metrics)?.[1])
}

test('[MS22] members on HTTPS servers trust ca, or else the default CAs', async () => {
  const { files, issuer } = threeLevels()
  const trusted = getCACertificates('default')
  setDefaultCACertificates([...trusted, ca])
  onTestFinished(() => setDefaultCACertificates(trusted))
  const { start } = await members(1)
  const first = await start(1, createHttpsServer(files))
  expect(await first.get(Counter, 'a').add()).toBe(1)
  const second = await start(2, createHttpsServer(own), { ca: [issuer.cert, ca] })
  await start(3, createHttpsServer(own), { ca: issuer.cert + ca })
  expect(await second.get(Counter, 'a').add()).toBe(2)
})

test('the expiry follows the certificate of the HTTPS server', async () => {
  const { start, address } = await members(1)
  const server = createHttpsServer({
    SNICallback: (_name, done) => done(null, createSecureContext(shortLived)),
  })
  await start(1, server)
  expect(await reportedExpiry(address(1), { ca, servername: 'app.test' })).toBe(expiry(shortLived))
  server.setSecureContext(own)
  expect(await reportedExpiry(address(1))).toBe(expiry(own))
})

test('tls adds HTTPS to a plain server, requires it for Synod, and reloads the files', async () => {
  const { start, address } = await members(1)
  const folder = temporaryFolder()
  const tls = writeTlsFiles({ ...own, key: shortLived.key }, folder)
  await expect(start(1, createServer(), { tls })).rejects.toThrow(/tls.certFile: .*does not match/)
  writeTlsFiles(shortLived, folder)
  const app = await start(1, createServer(), { tls })
  expect(await get(`http://${address(1)}/`)).toBe('application')
  expect(await get(`https://${address(1)}/`, { ca })).toBe('application')
  expect(await get(`http://${address(1)}/_synod/metrics`)).toContain('TLS is required')
  expect(await get(`https://${address(1)}/_synod/mesh`, { ca })).toContain('certificate required')
  expect(await get(`https://${address(1)}/_synod/metrics`, { ca })).toMatch(
    /plaintext_connections_total\S* 1$/m,
  )
  expect(await reportedExpiry(address(1))).toBe(expiry(shortLived))
  writeTlsFiles(own, folder)
  await expect.poll(() => reportedExpiry(address(1)), { timeout: 60_000, interval: 500 }).toBe(expiry(own))
  await app.leave()
  expect(await get(`http://${address(1)}/`)).toBe('application')
})

test('an HTTPS server keeps its own client authentication', async () => {
  const { start, address } = await members(1)
  const { files } = threeLevels()
  const server = createHttpsServer({ ...own, requestCert: true })
  await start(1, server, { tls: writeTlsFiles(files) })
  const url = `https://${address(1)}`
  const asPeer = { ca: files.ca, ALPNProtocols: [peerProtocol] }
  expect(await get(url, asPeer)).toContain('certificate required')
  expect(await get(url, { ...own, ...asPeer })).toContain('certificate rejected')
  expect(await get(`${url}/_synod/mesh`, own)).toContain('certificate required')
  expect(await get(`${url}/_synod/healthz`, { ...files, ...asPeer })).toContain('alive')

  const options = { urls: [url], token, actors: [Counter], deadlineMs: 60_000, ...own }
  await expect(connect({ ...options, key: files.key })).rejects.toThrow('does not match')
  const client = await connect(options)
  onTestFinished(() => client.close())
  expect(await client.get(Counter, 'a').add()).toBe(1)
})

test.for([
  ['has no option cert', { cert: own.cert }],
  ['keyFile is a string: use the path', { keyFile: own.key }],
  ['both serverCertFile and serverKeyFile', { serverCertFile: 'd' }],
  ["mode is 'on' (a string)", { mode: 'on' }],
  ['presents its own certificate', { serverCertFile: 'd', serverKeyFile: 'e' }],
] as const)('invalid option: %s', ([message, changes]) => {
  const tls = { certFile: 'a', keyFile: 'b', caFile: 'c', ...changes } as TlsOptions
  expect(() => configOf({ actors: [], data: 'data', tls, server: createHttpsServer() })).toThrow(message)
})
