/** A scripted S3 server on loopback, for the behaviour of servers other than MinIO. */
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { devNull } from 'node:os'
import { buffer } from 'node:stream/consumers'
import { onTestFinished, vi } from 'vitest'
import { Bucket } from './bucket.ts'

export interface S3Request {
  readonly method: string
  readonly key: string
  readonly query: URLSearchParams
  readonly headers: IncomingHttpHeaders
  readonly body: Buffer
}

export type Reply = readonly [status: number, body?: string | Buffer]

export interface S3Server {
  readonly objects: Map<string, Buffer>
  /** Keys with a delete marker. Their folders are still listed. */
  readonly deleted: Set<string>
  readonly requests: S3Request[]
  /** Runs before each request, and may replace its response. */
  intercept: (request: S3Request) => Reply | undefined
}

export function failure(status: number, code: string): Reply {
  return [status, `<Error><Code>${code}</Code><Message>${code}</Message></Error>`]
}

export function openBucket(): Bucket {
  const bucket = new Bucket({ timeoutMs: 60_000, backoffMs: 0 })
  onTestFinished(() => bucket.close())
  return bucket
}

/** Returns the port. The server stops with the test. */
export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close().closeAllConnections())
  return (server.address() as AddressInfo).port
}

/** Replaces the AWS and proxy variables until the test ends. */
export async function startS3Server(http: Server = createServer()): Promise<S3Server> {
  const server: S3Server = {
    objects: new Map(),
    deleted: new Set(),
    requests: [],
    intercept: () => undefined,
  }
  http.on('request', async (incoming, response) => {
    const { method = '', url = '', headers } = incoming
    const { pathname, searchParams: query } = new URL(url, 'http://127.0.0.1')
    const key = pathname.split('/').slice(2).join('/')
    const request = { method, key, query, headers, body: await buffer(incoming) }
    server.requests.push(request)
    const [status, body] = server.intercept(request) ?? respond(server, request)
    response.writeHead(status, { ETag: '"1"' }).end(body)
  })
  const env = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${await listen(http)}`,
    AWS_ACCESS_KEY_ID: 'synod-test',
    AWS_SECRET_ACCESS_KEY: 'synod-test',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  }
  for (const name of Object.keys(process.env))
    if (/^(AWS|SYNOD_S3)_|_PROXY$/i.test(name)) vi.stubEnv(name, undefined)
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  onTestFinished(() => void vi.unstubAllEnvs())
  return server
}

function respond(server: S3Server, { method, key, query, headers, body }: S3Request): Reply {
  if (query.has('list-type')) return list(server, query)
  if (method === 'POST') return [200, '<Result><UploadId>1</UploadId></Result>']
  const stored = server.objects.get(key)
  if (method === 'GET') return stored ? [200, stored] : failure(404, 'NoSuchKey')
  if (stored && headers['if-none-match']) return failure(412, 'PreconditionFailed')
  if (method === 'DELETE') server.objects.delete(key)
  else server.objects.set(key, body)
  return [200]
}

function list({ objects, deleted }: S3Server, query: URLSearchParams): Reply {
  const prefix = query.get('prefix') ?? ''
  const entries = [...objects.keys(), ...deleted]
    .filter(key => key.startsWith(prefix) && key > (query.get('start-after') ?? ''))
    .sort()
    .map(key => {
      const end = query.has('delimiter') ? key.indexOf('/', prefix.length) + 1 : 0
      if (end > 0) return `<CommonPrefixes><Prefix>${key.slice(0, end)}</Prefix></CommonPrefixes>`
      const size = objects.get(key)?.length
      return size === undefined ? '' : `<Contents><Key>${key}</Key><Size>${size}</Size></Contents>`
    })
  return [200, `<Result><IsTruncated>false</IsTruncated>${[...new Set(entries)].join('')}</Result>`]
}
