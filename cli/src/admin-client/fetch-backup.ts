/** Gets a backup from a running cluster, as a stream. */
import { DiskShortage } from '@synod/cluster/backup/disk-space.ts'
import { backupRoute } from '@synod/cluster/backup/format.ts'
import { Failure } from '@synod/cluster/process/failure.ts'
import { type FoundCluster, request } from './find-cluster.ts'

/** A disk may be slow, and there may be much. */
const sentWithinMs = 86_400_000

/** Any node can send it. Throws `Failure` with the reasons of all if none does. */
export async function fetchBackup<Result>(
  { nodes, token }: FoundCluster,
  operation: 'backup' | 'export' | 'snapshot download',
  take: (pieces: AsyncIterable<Uint8Array>) => Promise<Result>,
): Promise<Result> {
  const problems: string[] = []
  for (const { id, url } of nodes) {
    try {
      const response = await request(`${url}${backupRoute}`, { token, timeoutMs: sentWithinMs })
      if (response.ok && response.body !== null) return await take(response.body)
      const { detail } = (await response.json()) as { readonly detail?: string }
      problems.push(`${id}: ${detail ?? response.status}`)
    } catch (error) {
      if (error instanceof DiskShortage) throw error
      // A node that ends while it sends breaks the connection.
      if (!(error instanceof Failure || error instanceof TypeError)) throw error
      problems.push(`${id}: ${error.message}`)
    }
  }
  throw new Failure(`the ${operation} failed: ${problems.join('; ')}`)
}
