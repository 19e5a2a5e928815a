/** [BU84] Gives requests to a bucket a timeout, retries with backoff, and errors that name the remedy. */
import { setMaxListeners } from 'node:events'
import { setTimeout as sleep } from 'node:timers/promises'
import { codeOf } from '../../process/failure.ts'
import { hasProxy } from './proxy-settings.ts'
import type { S3 } from './s3-client.ts'
import { BucketError } from './storage.ts'
import { smallRequestBytes, Uplink } from './uplink.ts'

export interface RequestLimits {
  /** For one attempt, in addition to the time that its upload takes on a slow link. */
  readonly timeoutMs: number
  /** Before the first retry. It doubles with each. */
  readonly backoffMs: number
}

type Send<Result> = (
  client: S3,
  object: { readonly Bucket: string; readonly Key: string },
  options: { readonly abortSignal: AbortSignal },
  /** Restarts the timeout. */
  onProgress: () => void,
) => Promise<Result>

interface SdkError extends Error {
  readonly $metadata?: { readonly httpStatusCode?: number; readonly clockSkewCorrected?: boolean }
}

const maxAttempts = 8
const maxTimeouts = 2

export class S3Requests {
  readonly #limits: RequestLimits
  readonly #closed = new AbortController()
  readonly #uplink = new Uplink()
  #uploads = 0
  #loading: Promise<S3> | undefined
  #client: S3 | undefined

  constructor(limits: RequestLimits = { timeoutMs: 10_000, backoffMs: 75 }) {
    this.#limits = limits
    setMaxListeners(0, this.#closed.signal)
  }

  get isUploading(): boolean {
    return this.#uploads > 0
  }

  /** `bytes` is the size of the upload. Throws `BucketError`, after which the request may or may not have taken effect. */
  async run<Result>(action: string, url: string, bytes: number, send: Send<Result>): Promise<Result> {
    const isUpload = bytes > smallRequestBytes
    if (isUpload) this.#uploads++
    try {
      return await this.#retry(action, url, bytes, send)
    } finally {
      if (isUpload) this.#uploads--
    }
  }

  close(): void {
    this.#closed.abort()
    this.#client?.destroy()
  }

  async #retry<Result>(action: string, url: string, bytes: number, send: Send<Result>): Promise<Result> {
    for (let attempt = 1, timeouts = 0; ; attempt++) {
      try {
        const startMs = performance.now()
        const result = await this.#attempt(
          url,
          this.#limits.timeoutMs + this.#uplink.allowanceMs(bytes),
          send,
        )
        this.#uplink.onSuccess(bytes, performance.now() - startMs)
        return result
      } catch (cause) {
        const error = cause as SdkError
        if (codeOf(error) === 'ETIMEDOUT') {
          timeouts++
          // A small request can time out merely because an upload fills the link.
          if (bytes > smallRequestBytes || !this.isUploading) this.#uplink.onTimeout(bytes)
        }
        if (attempt === maxAttempts || timeouts === maxTimeouts || !isRetryable(error)) {
          // The next client reads the credentials again, which may have been renewed.
          if (credentialErrors.test(error.name)) this.#loading = undefined
          throw explain(action, url, error)
        }
      }
      const delayMs = this.#limits.backoffMs * 2 ** (attempt - 1) * (0.5 + Math.random() / 2)
      await sleep(delayMs, undefined, { signal: this.#closed.signal })
    }
  }

  async #load(): Promise<S3> {
    try {
      const { createClient } = await import('./s3-client.ts')
      this.#client?.destroy()
      this.#client = await createClient()
      return this.#client
    } catch (error) {
      this.#loading = undefined
      // Without its code, a missing CA file cannot be taken for a missing object.
      throw new Error(`the S3 client did not start: ${(error as Error).message}`)
    }
  }

  async #attempt<Result>(url: string, timeoutMs: number, send: Send<Result>): Promise<Result> {
    this.#loading ??= this.#load()
    const client = await this.#loading
    const { signal } = this.#closed
    signal.throwIfAborted()
    const [bucket = '', ...key] = url.split('/').slice(2)
    const request = new AbortController()
    // The SDK ignores the signal while it waits for credentials.
    const aborted = Promise.withResolvers<never>()
    const abort = (): void => {
      const message = `no complete response within ${Math.round(timeoutMs / 1_000)} s`
      aborted.reject(signal.reason ?? Object.assign(new Error(message), { code: 'ETIMEDOUT' }))
      request.abort()
    }
    const timer = setTimeout(abort, timeoutMs)
    signal.addEventListener('abort', abort)
    try {
      const object = { Bucket: bucket, Key: key.join('/') }
      const response = send(client, object, { abortSignal: request.signal }, () => timer.refresh())
      return await Promise.race([aborted.promise, response])
    } finally {
      clearTimeout(timer)
      signal.removeEventListener('abort', abort)
    }
  }
}

const networkErrors = /^E(CONN|PIPE|TIMEDOUT|NOTFOUND|AI_AGAIN|HOSTUNREACH|NETUNREACH|RR_STREAM_PREMATURE)/
const credentialErrors =
  /^(CredentialsProviderError|InvalidAccessKeyId|SignatureDoesNotMatch|ExpiredToken|InvalidToken)/

function isRetryable(error: SdkError): boolean {
  const { httpStatusCode = 0, clockSkewCorrected = false } = error.$metadata ?? {}
  return (
    // With a wrong clock, the SDK marks every error. Retries of a 412 would stall a writer until it loses its claim.
    (clockSkewCorrected && [400, 401, 403].includes(httpStatusCode)) ||
    [408, 409, 429, 500, 502, 503, 504].includes(httpStatusCode) ||
    ['RequestTimeout', 'InternalError', 'SlowDown', 'BadDigest', 'IncompleteBody'].includes(error.name) ||
    networkErrors.test(codeOf(error))
  )
}

const remedies: readonly (readonly [code: RegExp, remedy: string])[] = [
  [credentialErrors, 'check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_SESSION_TOKEN'],
  [/^AccessDenied/, 'check the credentials and their permissions for this prefix'],
  [/^(NoSuchBucket|InvalidBucketName)/, 'check the name of the bucket, or create it'],
  [/^NoSuchKey/, 'check the name with backup --list'],
  [/^(NoSuchUpload|PreconditionFailed)/, 'another process changed it meanwhile, so try again'],
  [/^InvalidObjectState/, 'retrieve it from its archive storage class first'],
  [/^(PermanentRedirect|AuthorizationHeaderMalformed)/, 'set AWS_REGION to the region of the bucket'],
  [/^(SlowDown|TooManyRequests)/, 'the server is throttling requests, so try again later'],
  [
    /^NotImplemented/,
    'the server lacks a feature of this request; if SYNOD_S3_SSE is set, check its support for that',
  ],
  [/^kms/i, 'check SYNOD_S3_SSE_KMS_KEY_ID and the permissions for that key'],
  [/^RequestTimeTooSkewed/, 'correct the clock of this machine'],
  [/Quota|StorageFull/, 'free some space in the bucket'],
  [/CERT|LEAF_SIGNATURE/, 'for a private CA, set AWS_CA_BUNDLE'],
]

/** The errors that callers handle as they do for a file. */
const fileCodes: Readonly<Record<string, string>> = { NoSuchKey: 'ENOENT', InvalidObjectState: 'EACCES' }

/** Servers and gateways name these errors differently, or send no XML body. */
const statusCodes: Readonly<Record<number, string>> = { 412: 'PreconditionFailed', 501: 'NotImplemented' }

function explain(action: string, url: string, error: SdkError): BucketError {
  const code = codeOf(error) || error.name
  const status = error.$metadata?.httpStatusCode
  // [BU135] A proxy that hangs, or responds in place of the server, looks like a failure of the server.
  const proxy = hasProxy()
    ? ', and the proxy in HTTPS_PROXY or HTTP_PROXY (to bypass it, add the server to NO_PROXY)'
    : ''
  const [, remedy = `check the server, the network and AWS_ENDPOINT_URL${proxy}`] =
    remedies.find(([pattern]) => pattern.test(code)) ?? []
  const message = error.message.replace(/\.?(\n.*)?$/s, '').slice(0, 300)
  const details = [
    status && `HTTP ${status}`,
    // The message of a failed system call already has its code.
    code !== 'Error' && !('syscall' in error) && code,
    message,
  ]
  return new BucketError(
    `cannot ${action} ${url} (${[...new Set(details)].filter(Boolean).join(': ')}); ${remedy}`,
    fileCodes[error.name] ?? statusCodes[status ?? 0] ?? error.name,
  )
}
