/**
 * A mock of an S3 server on loopback, whose objects are the files in a folder. It supports the requests of small backups,
 * and checks no signatures. test/processes/object-storage.test.ts uses a real server.
 */
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, utimesSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { devNull } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { buffer } from 'node:stream/consumers'

interface Reply {
  readonly status: number
  readonly headers?: Readonly<Record<string, string>>
  readonly body?: string | Buffer
}

export class MockBucket {
  readonly #folder: string
  readonly #clockOffsetMs: number
  readonly #server: Server
  #savedVariables: NodeJS.ProcessEnv = {}

  constructor(folder: string, clockOffsetMs = 0) {
    mkdirSync(folder, { recursive: true })
    this.#folder = folder
    this.#clockOffsetMs = clockOffsetMs
    this.#server = createServer((request, response) => {
      buffer(request).then(
        content => {
          const { status, headers, body } = this.#handle(request, content)
          response.writeHead(status, headers).end(body)
        },
        // The caller was killed while it sent the request.
        () => response.destroy(),
      )
    })
  }

  /** Replaces the AWS variables until `close`, so that this process and its children cannot reach a real account. */
  async listen(): Promise<void> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening')
    this.#savedVariables = replaceAwsVariables({
      AWS_ENDPOINT_URL: `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`,
      AWS_ACCESS_KEY_ID: 'synod-test',
      AWS_SECRET_ACCESS_KEY: 'synod-test',
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: devNull,
      AWS_SHARED_CREDENTIALS_FILE: devNull,
    })
  }

  close(): void {
    this.#server.close().closeAllConnections()
    replaceAwsVariables(this.#savedVariables)
  }

  #keys(): string[] {
    return readdirSync(this.#folder, { recursive: true, withFileTypes: true })
      .filter(entry => entry.isFile())
      .map(({ parentPath, name }) => relative(this.#folder, join(parentPath, name)))
      .sort()
  }

  #handle({ method, url = '', headers }: IncomingMessage, content: Buffer): Reply {
    const { pathname, searchParams: query } = new URL(url, 'http://127.0.0.1')
    if (query.has('list-type')) return this.#list(query.get('prefix') ?? '', query.has('delimiter'))
    // The first segment is the name of the bucket.
    const file = join(this.#folder, ...pathname.split('/').slice(2))
    const stored = statSync(file, { throwIfNoEntry: false })?.isFile() ? readFileSync(file) : undefined
    if (method === 'GET' && stored === undefined) return failure(404, 'NoSuchKey')
    const { 'if-match': ifMatch, 'if-none-match': ifNoneMatch } = headers
    if ((ifNoneMatch === '*' && stored) || (ifMatch !== undefined && ifMatch !== (stored && etagOf(stored))))
      return failure(412, 'PreconditionFailed')
    if (method === 'GET' && stored !== undefined) return rangeOf(stored, headers.range)
    if (method === 'PUT') return this.#put(file, content)
    if (method !== 'DELETE') return failure(501, 'NotImplemented')
    if (stored !== undefined) rmSync(file)
    return { status: 204 }
  }

  #put(file: string, content: Buffer): Reply {
    mkdirSync(dirname(file), { recursive: true })
    writeFileSync(file, content)
    const now = new Date(Date.now() + this.#clockOffsetMs)
    utimesSync(file, now, now)
    return { status: 200, headers: { ETag: etagOf(content) } }
  }

  #list(prefix: string, hasDelimiter: boolean): Reply {
    const entries = this.#keys()
      .filter(key => key.startsWith(prefix))
      .map(key => {
        const end = hasDelimiter ? key.indexOf('/', prefix.length) + 1 : 0
        if (end > 0) return `<CommonPrefixes><Prefix>${key.slice(0, end)}</Prefix></CommonPrefixes>`
        const { size, mtime } = statSync(join(this.#folder, key))
        return `<Contents><Key>${key}</Key><Size>${size}</Size><LastModified>${mtime.toISOString()}</LastModified></Contents>`
      })
    const listing = [...new Set(entries)].join('')
    return {
      status: 200,
      body: `<ListBucketResult><IsTruncated>false</IsTruncated>${listing}</ListBucketResult>`,
    }
  }
}

function rangeOf(object: Buffer, range: string | undefined): Reply {
  const headers = { ETag: etagOf(object) }
  if (range === undefined) return { status: 200, headers, body: object }
  const [first = 0, last = object.length] = range.match(/\d+/g)?.map(Number) ?? []
  const body = object.subarray(first, last + 1)
  if (body.length === 0) return failure(416, 'InvalidRange')
  const contentRange = `bytes ${first}-${first + body.length - 1}/${object.length}`
  return { status: 206, headers: { ...headers, 'Content-Range': contentRange }, body }
}

function etagOf(object: Buffer): string {
  return `"${createHash('md5').update(object).digest('hex')}"`
}

function failure(status: number, code: string): Reply {
  return { status, body: `<Error><Code>${code}</Code><Message>${code}</Message></Error>` }
}

/** Returns the previous variables. */
function replaceAwsVariables(variables: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const previous = Object.entries(process.env).filter(([name]) => name.startsWith('AWS_'))
  for (const [name] of previous) delete process.env[name]
  Object.assign(process.env, variables)
  return Object.fromEntries(previous)
}
