/** `POST /admin/level`: finalizes an upgrade (../cluster-version/SPEC.md). */
import type { Context } from 'hono'
import { z } from 'zod'
import { Failure } from '../../process/failure.ts'
import type { ClusterVersion } from '../cluster-version/cluster-version.ts'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { problem } from '../gateway/problem.ts'

const schema = z.strictObject({ way: z.literal('confirm') })
export type VersionRequest = z.output<typeof schema>

export async function changeClusterVersion(
  c: Context,
  clusterVersion: Pick<ClusterVersion, 'status' | 'confirm'>,
): Promise<Response> {
  parse(schema, await jsonBody(c))
  try {
    clusterVersion.confirm()
  } catch (error) {
    if (error instanceof Failure) return problem(c, 409, 'refused', error.message)
    throw error
  }
  return c.json(clusterVersion.status())
}
