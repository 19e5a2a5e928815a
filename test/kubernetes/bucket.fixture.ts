/** Encrypted backups of a `LocalRelease`, in a bucket of a real MinIO that ends with the test. */
import { execFileSync } from 'node:child_process'
import { onTestFinished } from 'vitest'
import { until } from '../processes/cluster.fixture.ts'
import { startMinio } from '../processes/minio.fixture.ts'
import { ensureServer } from '../server-package.ts'
import type { LocalRelease } from './local-release.fixture.ts'

/** Values of the chart. Omit `restore` at the first start. */
export interface BucketValues {
  readonly objectStorage: object
  readonly backup: object
  readonly restore: { readonly url: string; readonly identitySecret: string }
}

/** Creates a bucket and an age key, and adds their Secrets to the release. */
export async function addBucket(release: LocalRelease): Promise<BucketValues> {
  const minio = await startMinio()
  onTestFinished(() => minio.stop())
  const url = `${await minio.createBucket()}/production`
  const { path: keygen } = await ensureServer('age-keygen', 'age')
  const identity = execFileSync(keygen, { encoding: 'utf8', stdio: 'pipe' })
  const recipient = execFileSync(keygen, ['-y'], { encoding: 'utf8', input: identity }).trim()
  const { AWS_REGION: region, AWS_ENDPOINT_URL: endpoint, ...credentials } = minio.env
  release.secrets.set('synod-bucket', credentials)
  release.secrets.set('synod-identity', { identity })
  return {
    objectStorage: { credentialsSecret: 'synod-bucket', region, endpoint },
    backup: { url, recipients: [recipient], momentsMs: 1_000 },
    restore: { url, identitySecret: 'synod-identity' },
  }
}

/** Waits for a restore point with all earlier writes. The release's metrics token must be registered. */
export async function untilBackedUp(release: LocalRelease): Promise<void> {
  const newest = async (): Promise<number> => {
    const samples = (await release.metrics()).matchAll(
      /^synod_backup_restore_point_timestamp_seconds (.+)$/gm,
    )
    return Math.max(...[...samples].map(([, seconds]) => Number(seconds)))
  }
  // A timestamp is taken after the cut, and rounded up. So only the second new point is certain to start after this call.
  for (const which of ['first', 'second']) {
    const before = Math.max(Math.ceil(Date.now() / 1_000), await newest())
    await until(`the bucket has a ${which} new restore point`, async () => (await newest()) > before)
  }
}
