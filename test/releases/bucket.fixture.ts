/** Serves a bucket of write-bucket.ts. */
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { opened } from './archives.fixture.ts'
import type { ConfirmedByBucket } from './confirmed.ts'
import { MockBucket } from './mock-bucket.ts'
import type { Studio } from './studio-films.ts'

export interface OpenedBucket {
  readonly data: string
  readonly confirmed: ConfirmedByBucket
  /** The options of `join` that read the bucket. */
  readonly source: { readonly restore: string; readonly identity: string }
}

export const latestMarkers: readonly string[] = ['first', 'second', 'third', 'last']

/** The server stops when the test ends. */
export async function openBucket(name: string): Promise<OpenedBucket> {
  const { data, confirmed } = await opened<ConfirmedByBucket>(name)
  const bucket = new MockBucket(join(data, 'bucket'))
  await bucket.listen()
  onTestFinished(() => bucket.close())
  return {
    data,
    confirmed,
    source: { restore: confirmed.backup.folder, identity: join(data, 'identity.txt') },
  }
}

export function markersOf({ app }: Studio): Promise<unknown> {
  return app.call(0, '/ledger', { key: 'markers' })
}
