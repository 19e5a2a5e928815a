/** Writes a manual backup to a bucket (SPEC.md, BU80 and BU83). */
import { createHash, randomBytes } from 'node:crypto'
import { dirname } from 'node:path/posix'
import { checkSha256 } from './encryption.ts'
import { uniqueName } from './segments.ts'
import { Bucket } from './storage/bucket.ts'
import { ignoring, namesObject, type Write, within } from './storage/storage.ts'

const draftPrefix = 'synod-upload-'
const abandonedAfterMs = 3_600_000

/** Returns the URL of the object. Under a prefix, it gets a new name, which retention ignores. */
export async function uploadBackup(
  url: string,
  isEncrypted: boolean,
  fill: (write: Write) => Promise<void>,
  signal: AbortSignal | undefined,
  estimatedBytes?: number,
): Promise<string> {
  const file = namesObject(url) ? url : within(url, `manual.${uniqueName(Date.now(), isEncrypted)}`)
  const folder = dirname(file)
  const draft = within(folder, `${draftPrefix}${randomBytes(8).toString('hex')}.partial`)
  const hash = createHash('sha256')
  // An abort closes the first one.
  const [bucket, cleanup] = [new Bucket(), new Bucket()]
  const abort = (): void => bucket.close()
  signal?.addEventListener('abort', abort)
  try {
    const { files } = await bucket.list(folder, draftPrefix)
    const abandoned = files.filter(
      ({ name, mtimeMs }) => name.endsWith('.partial') && Date.now() - mtimeMs > abandonedAfterMs,
    )
    for (const { name } of abandoned)
      await bucket.remove(within(folder, name)).catch(ignoring('AccessDenied'))
    return await bucket
      .write({
        name: () => file,
        draft,
        estimatedBytes,
        fill: write =>
          fill(bytes => {
            hash.update(bytes)
            return write(bytes)
          }),
        check: () => checkSha256(file, bucket.read(file), hash.digest('hex')),
      })
      .catch(async (error: unknown) => {
        // If this fails too, a later backup removes the draft.
        await Promise.allSettled([cleanup.remove(draft)])
        throw error
      })
  } finally {
    signal?.removeEventListener('abort', abort)
    bucket.close()
    cleanup.close()
  }
}
