/** Checks the frames of a backup as they are written, and encrypts them if it has recipients (SPEC.md, BU91 to BU93). */
import { createHash } from 'node:crypto'
import { type BackupEncryption, isBucket, recipientsOf } from '../config/backup.ts'
import { prepend } from '../process/async.ts'
import { exitCode, Failure } from '../process/failure.ts'
import { encrypt } from './encryption.ts'
import { readEncodedFrames } from './format.ts'
import { labelOf } from './segments.ts'
import type { Write } from './storage/storage.ts'

export interface Written {
  /** The name of the cluster. */
  readonly cluster: string
  readonly bytes: number
  readonly groups: readonly string[]
  /** Of an encrypted backup. */
  readonly sha256?: string
  /** Of the object, for a backup in a bucket. */
  readonly url?: string
}

export interface EncryptionOptions {
  /** [BU93] Default: the setting of the node that took the backup. */
  readonly encryption?: BackupEncryption | false | undefined
}

/** Passes on each frame after checking it. Throws `Failure` if the backup is corrupt or incomplete. */
export async function sendBackup(
  pieces: AsyncIterable<Uint8Array>,
  write: Write,
  options: EncryptionOptions = {},
  target = '',
): Promise<Written> {
  const backup = await encodeBackup(pieces, options, target)
  await backup.send(write)
  return backup.written()
}

interface EncodedBackup {
  readonly isEncrypted: boolean
  readonly estimatedBytes: number | undefined
  send(write: Write): Promise<void>
  /** Call it once, after `send`. */
  written(): Written
}

/** Reads the first frame, which names the default recipients. */
export async function encodeBackup(
  pieces: AsyncIterable<Uint8Array>,
  { encryption }: EncryptionOptions,
  target: string,
): Promise<EncodedBackup> {
  const frames = readEncodedFrames('the backup', pieces)
  const first = await frames.next()
  if (first.done === true || first.value.frame.type !== 'begin')
    throw new Failure('the backup does not start with a shard map')
  const begin = first.value.frame
  const all = prepend(first.value, frames)
  const recipients = encryption === undefined ? begin.recipients : recipientsOf(encryption)
  if (recipients === undefined && target.endsWith('.age')) {
    throw new Failure(
      `${target} would not be encrypted: set backup.encryption, or add --recipient; nothing was written`,
      exitCode.usage,
    )
  }
  if (recipients === undefined && encryption !== false && isBucket(target)) {
    throw new Failure(
      `${target} would not be encrypted: set backup.encryption, or add --recipient. To allow that, add --no-encryption, ` +
        'or pass { encryption: false } to app.backup; nothing was written',
      exitCode.usage,
    )
  }
  // [BU92] Only nodes need a label, to manage their scheduled backups.
  const label = begin.sequence === undefined ? undefined : { ...labelOf(begin), recipients }
  const hash = recipients && createHash('sha256')
  let bytes = 0
  let groups: readonly string[] = []
  async function* plaintext(): AsyncGenerator<Uint8Array> {
    for await (const { frame, parts } of all) {
      yield* parts
      if (frame.type === 'end') ({ groups } = frame)
    }
  }
  return {
    isEncrypted: recipients !== undefined,
    estimatedBytes: begin.estimatedBytes,
    async send(write) {
      try {
        for await (const part of recipients ? encrypt(plaintext(), recipients, label) : plaintext()) {
          hash?.update(part)
          await write(part)
          bytes += part.length
        }
      } finally {
        await frames.return(undefined)
      }
    },
    written: () => ({ cluster: begin.cluster, bytes, groups, ...(hash && { sha256: hash.digest('hex') }) }),
  }
}
