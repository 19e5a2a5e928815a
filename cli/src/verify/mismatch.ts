/** Records a mismatch between replicas on the nodes, and clears it. Browsers load this file too. */
import type { Finding } from './finding.ts'

/**
 * Blames no replica and preserves every copy, because a replica that was copied from a corrupt one forms a
 * majority with it.
 */
export const mismatchRemedy: string =
  'The majority can be wrong, so do not delete or replace a node. To find the correct copy, stop one node at a time, and read ' +
  'its data (synod backup --from FOLDER FILE, then synod export FILE). Then stop all nodes with a wrong copy, move ' +
  "the group's files out of their state folders, and start them. If logs differ, restore the correct backup instead."

/** Sends an admin request, with `body` as JSON. */
export type Send = (method: 'PUT' | 'DELETE', url: string, body?: object) => Promise<Response>

/** A node, with the ID of the mismatch that it had recorded before the check started. */
export interface CheckedNode {
  readonly id: string
  readonly url: string
  readonly mismatchId: string | undefined
}

/** Returns a warning for each node that could not be updated. */
export async function recordComparison(
  nodes: readonly CheckedNode[],
  findings: readonly Finding[],
  send: Send,
): Promise<string[]> {
  const finding = findings.find(({ check }) => check === 'replicas')
  if (finding === undefined) return []
  const warnings = await Promise.all(
    nodes.map(node =>
      update(node, finding, send).then(
        () => [],
        (error: Error) => [`${node.id} has not stored the result: ${error.message}`],
      ),
    ),
  )
  return warnings.flat()
}

async function update({ url, mismatchId }: CheckedNode, finding: Finding, send: Send): Promise<void> {
  const path = `${url}/admin/mismatch`
  if (finding.verdict === 'violated')
    return requireSuccess(await send('PUT', path, { detail: finding.detail }))
  if (mismatchId === undefined || finding.verdict !== 'ok') return
  if (finding.logsOnly) throw new Error('equal logs do not clear a mismatch; run verify with less traffic')
  return requireSuccess(await send('DELETE', `${path}/${mismatchId}`))
}

async function requireSuccess(response: Response): Promise<void> {
  const text = await response.text()
  if (!response.ok) throw new Error(`HTTP ${response.status}: ${text}`)
}
