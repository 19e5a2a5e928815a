/** [BU136] The settings of server-side encryption. */
import { exitCode, Failure } from '../../process/failure.ts'

const algorithms = ['AES256', 'aws:kms', 'aws:kms:dsse'] as const
/** The warning concerns the whole process, which may be a command without a logger. */
const unconfirmed = new Set<(typeof algorithms)[number]>()

/** Parameters of the requests that create an object. S3 rejects them on a part or a read. */
export interface ServerEncryption {
  readonly ServerSideEncryption: (typeof algorithms)[number] | undefined
  readonly SSEKMSKeyId: string | undefined
}

/** Throws `Failure` for an invalid setting. The message omits the value, which may be a key. */
export function serverEncryption(env: NodeJS.ProcessEnv = process.env): ServerEncryption {
  const [name, keyId] = [env.SYNOD_S3_SSE?.trim(), env.SYNOD_S3_SSE_KMS_KEY_ID?.trim() || undefined]
  const algorithm = algorithms.find(known => known === name)
  if (name && algorithm === undefined)
    throw new Failure('SYNOD_S3_SSE must be AES256, aws:kms or aws:kms:dsse', exitCode.usage)
  if (keyId && !algorithm?.startsWith('aws:kms'))
    throw new Failure('SYNOD_S3_SSE_KMS_KEY_ID requires SYNOD_S3_SSE=aws:kms or aws:kms:dsse', exitCode.usage)
  if (keyId && !/^[!-~]{1,2048}$/.test(keyId))
    throw new Failure('SYNOD_S3_SSE_KMS_KEY_ID must be the ID, ARN or alias of a key', exitCode.usage)
  return { ServerSideEncryption: algorithm, SSEKMSKeyId: keyId }
}

/** This is not an error, because the object is already stored, and each retry would store another one. */
export function warnIfUnconfirmed(
  { ServerSideEncryption: requested }: ServerEncryption,
  confirmed: string | undefined,
): void {
  if (requested === undefined || requested === confirmed || unconfirmed.has(requested)) return
  unconfirmed.add(requested)
  process.emitWarning(
    `The S3 server did not confirm SYNOD_S3_SSE=${requested}, so it may store backups unencrypted. Check the server, or set backup.encryption.`,
  )
}
