/** [BU86] Configures the AWS SDK. Import this module only dynamically, or for its types. */
import { createHash, subtle } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { setImmediate as nextRound } from 'node:timers/promises'
import { S3 } from '@aws-sdk/client-s3'
import { ProxyRouter } from './proxy-router.ts'
import { hasProxy } from './proxy-settings.ts'

export type { S3 }

const hashStepBytes = 1 << 20

/** The SDK finds the endpoint and the credentials. It ignores some variables of the AWS CLI, which are applied here. */
export async function createClient(): Promise<S3> {
  const { env } = process
  const region = env.AWS_REGION || env.AWS_DEFAULT_REGION || (env.AWS_PROFILE ? undefined : 'us-east-1')
  const hasEndpoint = Boolean(env.AWS_ENDPOINT_URL_S3 || env.AWS_ENDPOINT_URL)
  const ca = env.AWS_CA_BUNDLE ? await readFile(env.AWS_CA_BUNDLE) : undefined
  const client = new S3({
    ...(region && { region }),
    followRegionRedirects: true,
    forcePathStyle: env.AWS_S3_FORCE_PATH_STYLE
      ? /^(true|1)$/i.test(env.AWS_S3_FORCE_PATH_STYLE)
      : hasEndpoint,
    // The SDK's retries do not cover a response body, and stop under sustained throttling.
    maxAttempts: 1,
    // Many compatible servers reject the newer checksum headers.
    requestChecksumCalculation: 'WHEN_REQUIRED',
    responseChecksumValidation: 'WHEN_REQUIRED',
    expectContinueHeader: false,
    ...(ca && { requestHandler: { httpsAgent: { ca } } }),
  })
  if (hasProxy())
    Object.assign(client.config, { requestHandler: new ProxyRouter(client.config.requestHandler, ca) })
  client.middlewareStack.add(
    next => async args => {
      const { body, headers } = args.request as { body: unknown; headers: Record<string, string> }
      if (ArrayBuffer.isView(body))
        Object.assign(headers, await checksumHeaders(body as Uint8Array<ArrayBuffer>))
      return next(args)
    },
    { step: 'build' },
  )
  return client
}

/** The server checks both. The SDK would hash a whole part at once, and block the node's requests meanwhile. */
async function checksumHeaders(body: Uint8Array<ArrayBuffer>): Promise<Record<string, string>> {
  const md5 = createHash('md5')
  for (let at = 0; at < body.length; at += hashStepBytes) {
    md5.update(body.subarray(at, at + hashStepBytes))
    await nextRound()
  }
  const sha256 = Buffer.from(await subtle.digest('SHA-256', body))
  return { 'content-md5': md5.digest('base64'), 'x-amz-content-sha256': sha256.toString('hex') }
}
