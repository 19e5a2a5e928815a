import dns from 'node:dns'
import { writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { LookupFunction } from 'node:net'
import { join } from 'node:path'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { openssl, temporaryFolder, writeTlsFiles } from '../../config/tls.fixture.ts'
import { startProxy } from './proxy.fixture.ts'
import { proxyFor } from './proxy-settings.ts'
import { openBucket, startS3Server } from './s3-server.fixture.ts'
import { readAll } from './storage.ts'

const file = 's3://test/a'
let certificate: ReturnType<typeof openssl> | undefined

afterEach(() => {
  vi.restoreAllMocks()
})

/** Starts the server `s3.test`, which also accepts direct connections. */
async function setUp(scheme: string, { proxyScheme = 'http' } = {}) {
  certificate ??= openssl('s3', { names: 'DNS:s3.test,IP:127.0.0.1' })
  const server = await startS3Server(scheme === 'https' ? createServer(certificate) : undefined)
  const proxy = await startProxy(proxyScheme === 'https' ? createServer(certificate) : undefined)
  const variable = `${scheme.toUpperCase()}_PROXY`
  vi.stubEnv(variable, `${proxyScheme}://user:hunter%402@${proxy.address}`)
  vi.stubEnv(
    'AWS_ENDPOINT_URL',
    process.env.AWS_ENDPOINT_URL?.replace('http://127.0.0.1', `${scheme}://s3.test`),
  )
  vi.stubEnv('AWS_CA_BUNDLE', writeTlsFiles({ ca: certificate.cert }).caFile)
  const lookup: LookupFunction = (_name, _options, callback) => {
    setImmediate(callback, null, [{ address: '127.0.0.1', family: 4 }])
  }
  vi.spyOn(dns as { lookup: LookupFunction }, 'lookup').mockImplementation(lookup)
  return { server, proxy, variable, bucket: openBucket() }
}

test.for([
  ['s3.test', '', true],
  ['localhost:9000', '', false],
  ['127.0.0.2', '', false],
  ['[::1]:9000', '', false],
  ['s3.test', 'a, *', false],
  ['a.s3.test', 'S3.test', false],
  ['s3.test', 'a,.s3.test', false],
  ['a.s3.test', '*.s3.test:443', false],
  ['as3.test', 's3.test', true],
  ['s3.test', 's3.test:9000', true],
  ['192.0.2.1', '192.0.2.0/24', false],
  ['192.0.2.1', '2.1,192.0.2.2,192.0.2.0/99,::/0', true],
  ['[2001:db8::1]', '[2001:db8::1]:443', false],
] as const)('[BU134] %s with NO_PROXY=%s uses the proxy: %s', ([host, exceptions, isProxied]) => {
  for (const name of ['NO_PROXY', 'no_proxy']) {
    const env = { https_proxy: 'lower:3128', HTTPS_PROXY: 'upper', http_proxy: 'plain', [name]: exceptions }
    expect(proxyFor(new URL(`https://${host}`), env)?.url).toBe(isProxied ? 'http://lower:3128' : undefined)
  }
})

describe.for(['http', 'https'])('an %s server', scheme => {
  test.for(['http', 'https'])('[BU134] is reached through an %s proxy', async proxyScheme => {
    const { proxy, bucket } = await setUp(scheme, { proxyScheme })
    await bucket.create(file, Buffer.from('one'))
    expect(String(await readAll(bucket.read(file)))).toBe('one')
    expect(proxy.requests.map(({ method }) => method)).toEqual(
      scheme === 'https' ? ['CONNECT'] : ['PUT', 'GET'],
    )
    expect(proxy.requests[0]?.headers['proxy-authorization']).toBe(`Basic ${btoa('user:hunter@2')}`)
  })

  test('[BU134] a rejection names the variable, and not its value', async () => {
    const { proxy, bucket, variable } = await setUp(scheme)
    proxy.rejection = 407
    await expect(bucket.touch(file)).rejects.toThrow(new RegExp(`^(?!.*hunter).*${variable} failed.* 407`))
    proxy.rejection = undefined
    await bucket.touch(file)
  })

  test.for([403, 407, 'socks5://127.0.0.1', '::'])(
    '[BU135] is not reached directly after %s',
    async fault => {
      const { server, proxy, bucket, variable } = await setUp(scheme)
      if (typeof fault === 'number') proxy.rejection = fault
      else vi.stubEnv(variable, fault)
      await expect(bucket.touch(file)).rejects.toThrow(new RegExp(`${variable}.*NO_PROXY`))
      expect(server.requests).toEqual([])
      vi.stubEnv('NO_PROXY', 's3.test')
      await bucket.touch(file)
      expect(server.requests).toHaveLength(1)
    },
  )
})

test('[BU134] the name and the issuer of a certificate are checked in the tunnel', async () => {
  await setUp('https')
  vi.stubEnv('AWS_ENDPOINT_URL', process.env.AWS_ENDPOINT_URL?.replace('s3.test', 'other.test'))
  await expect(openBucket().touch(file)).rejects.toThrow('ERR_TLS_CERT_ALTNAME_INVALID')
  vi.stubEnv('AWS_CA_BUNDLE', undefined)
  await expect(openBucket().touch(file)).rejects.toThrow(/SELF_SIGNED.*set AWS_CA_BUNDLE/)
})

test('[BU134] a web identity token is exchanged through the proxy', async () => {
  const { server, bucket } = await setUp('https')
  const token = join(temporaryFolder(), 'token')
  writeFileSync(token, 'token')
  vi.stubEnv('AWS_ACCESS_KEY_ID', undefined)
    .stubEnv('AWS_WEB_IDENTITY_TOKEN_FILE', token)
    .stubEnv('AWS_ROLE_ARN', 'role')
  const keys =
    '<Credentials><AccessKeyId>issued</AccessKeyId><SecretAccessKey>s</SecretAccessKey></Credentials>'
  const response = `<Response><AssumeRoleWithWebIdentityResult>${keys}</AssumeRoleWithWebIdentityResult></Response>`
  server.intercept = ({ method }) => (method === 'POST' ? [200, response] : undefined)
  await bucket.touch(file)
  expect(server.requests.at(-1)?.headers.authorization).toContain('Credential=issued/')
})
