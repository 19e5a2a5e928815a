/** Finds out whether a node, or the member within an application, should receive requests. */
import type { Health } from './backends.ts'

/** The part of `/admin/now` that shows whether each replica has a leader. */
interface Report {
  readonly groups: readonly { readonly member?: { readonly leaderlessForMs?: number } }[]
}

const timeoutMs = 1_000

/** `getJson` requests a route of the node with the admin token, and rejects unless it succeeds in time. */
export async function probeNode(
  getJson: (path: string, timeoutMs: number) => Promise<unknown>,
): Promise<Health> {
  // A node stays ready when it is cut off from the others, so its view of the leaders is needed too.
  const [, now] = await Promise.all([getJson('/readyz', timeoutMs), getJson('/admin/now', timeoutMs)])
  const replicas = (now as Report).groups.flatMap(({ member }) => member ?? [])
  const reachesLeaders = replicas.length > 0 && replicas.every(one => one.leaderlessForMs === undefined)
  return reachesLeaders ? 'healthy' : 'degraded'
}
