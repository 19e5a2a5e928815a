/** A real S3 server on loopback, behind a proxy that injects faults. */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { vi } from 'vitest'
import { createClient, type S3 } from '../../cluster/src/backup/storage/s3-client.ts'
import { freeBasePort } from '../../cluster/src/launcher/ports.fixture.ts'
import { ensureCondaServer } from '../server-package.ts'
import { until } from './cluster.fixture.ts'

/** With `lose-response` and `cut-response`, the server has performed the request. */
export type Fault = 'throttle' | 'slow' | 'hang' | 'reset' | 'web-page' | 'lose-response' | 'cut-response'

export interface Minio {
  /** Also set in this process until `stop`, so that child processes inherit them. */
  readonly env: Readonly<Record<string, string>>
  readonly client: S3
  /** Called for each request. */
  fault: ((request: IncomingMessage) => Fault | undefined) | undefined
  /** Returns the URL of a new bucket. */
  createBucket(): Promise<string>
  /** The URLs of all objects under a prefix. */
  objects(url: string): Promise<string[]>
  stop(): Promise<void>
}

const host = '127.0.0.1'

export async function startMinio(): Promise<Minio> {
  const { path } = await ensureCondaServer('minio', '2025.01.20.14.49.07', 'MINIO', 'minio-server')
  const folder = mkdtempSync(join(tmpdir(), 'synod-minio-'))
  const port = await freeBasePort()
  const env = {
    AWS_ENDPOINT_URL: `http://${host}:${port + 1}`,
    AWS_ACCESS_KEY_ID: 'synod-test',
    AWS_SECRET_ACCESS_KEY: randomBytes(16).toString('hex'),
    AWS_REGION: 'us-east-1',
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: join(folder, 'no-config'),
    AWS_SHARED_CREDENTIALS_FILE: join(folder, 'no-credentials'),
  }
  // The developer's own settings must not lead a test to a real account.
  for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) vi.stubEnv(name, undefined)
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value)
  const server = spawn(path, ['server', '--quiet', '--address', `${host}:${port}`, join(folder, 'data')], {
    stdio: ['ignore', 'ignore', 'inherit'],
    env: {
      HOME: folder,
      MINIO_ROOT_USER: env.AWS_ACCESS_KEY_ID,
      MINIO_ROOT_PASSWORD: env.AWS_SECRET_ACCESS_KEY,
      MINIO_KMS_SECRET_KEY: `backups:${randomBytes(32).toString('base64')}`,
      MINIO_UPDATE: 'off',
      MINIO_CALLHOME_ENABLE: 'off',
      MINIO_BROWSER: 'off',
    },
  })
  const exited = once(server, 'exit')
  const proxy = createServer((incoming, response) =>
    forward(port, incoming, response, minio.fault?.(incoming)),
  )
  const client = await createClient()
  const minio: Minio = {
    env,
    client,
    fault: undefined,
    async createBucket() {
      const name = `backups-${randomBytes(4).toString('hex')}`
      await client.createBucket({ Bucket: name })
      return `s3://${name}`
    },
    objects: url => listObjects(client, url),
    async stop() {
      client.destroy()
      proxy.close().closeAllConnections()
      server.kill('SIGKILL')
      await exited
      for (const name of Object.keys(env)) vi.stubEnv(name, undefined)
      rmSync(folder, { recursive: true })
    },
  }
  try {
    await once(proxy.listen(port + 1, host), 'listening')
    await until('MinIO is ready', () => client.listBuckets({}).then(() => true))
  } catch (error) {
    await minio.stop()
    throw error
  }
  return minio
}

export function objectAt(url: string): { Bucket: string; Key: string } {
  const [bucket = '', ...key] = url.split('/').slice(2)
  return { Bucket: bucket, Key: key.join('/') }
}

async function listObjects(client: S3, url: string): Promise<string[]> {
  const { Bucket, Key } = objectAt(url)
  const urls: string[] = []
  let token: string | undefined
  do {
    const page = await client.listObjectsV2({ Bucket, Prefix: Key, ContinuationToken: token })
    for (const object of page.Contents ?? []) urls.push(`s3://${Bucket}/${object.Key}`)
    token = page.NextContinuationToken
  } while (token !== undefined)
  return urls
}

function forward(
  port: number,
  incoming: IncomingMessage,
  response: ServerResponse,
  fault: Fault | undefined,
): void {
  const respond = (status: number, body: string) =>
    incoming.resume().on('end', () => response.writeHead(status).end(body))
  if (fault === 'hang') incoming.resume()
  else if (fault === 'slow') setTimeout(forward, 1_000, port, incoming, response, undefined)
  else if (fault === 'reset') response.destroy()
  else if (fault === 'web-page') respond(200, '<html><body>Welcome</body></html>')
  else if (fault === 'throttle')
    respond(503, '<Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>')
  else {
    const { method, url: path, headers } = incoming
    const upstream = request({ host, port, method, path, headers }, result => {
      response.writeHead(result.statusCode ?? 502, result.headers)
      if (response.destroyed) result.destroy()
      else if (fault === 'lose-response') result.resume().on('end', () => response.destroy())
      else if (fault === 'cut-response')
        result.once('data', (bytes: Buffer) =>
          response.write(bytes.subarray(0, 10), () => response.destroy()),
        )
      else pipeline(result, response, error => error && response.destroy())
    })
    upstream.on('error', () => response.destroy())
    pipeline(incoming, upstream, error => error && response.destroy())
  }
}
