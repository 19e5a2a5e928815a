/** [CN4] Decides from a handshake whether a client may use a member. */
import { oldestClusterVersion } from '@synod/runtime/protocol'
import type { MemberInfo, MemberResponse } from '../../data/groups/remote/client-protocol.ts'

export interface Problem {
  readonly detail: string
  readonly isDenied?: boolean
}

/** `first` is the handshake that identifies the client's cluster. */
export function problemWith(
  url: string,
  response: MemberResponse,
  first: MemberInfo | undefined,
): Problem | undefined {
  const problem = (text: string): Problem => ({ detail: `${url}: ${text}` })
  if (response.type === 'denied') return { ...problem(response.detail), isDenied: true }
  if (response.type === 'noAnswer') return { detail: response.trouble ?? `${url}: no response` }
  if (response.type === 'failed' && response.status !== 'invalid') return problem(response.detail)
  if (response.type !== 'member')
    return problem('this server does not accept clients: check the URL and its release')
  if (response.level < oldestClusterVersion) {
    return problem(
      `the cluster has version ${response.level}, and this client needs ${oldestClusterVersion}: upgrade all members to this release, ` +
        'or finalize their upgrade with synod upgrade --confirm',
    )
  }
  if (response.clusterId === undefined)
    return problem('the cluster does not accept clients yet: start all members')
  if (first === undefined || identityOf(first) === identityOf(response)) return undefined
  return {
    ...problem(
      'this member belongs to another cluster: check the URLs, or restart this client after a restore',
    ),
    isDenied: true,
  }
}

/** [CN34] The client keeps its layout and its log positions, so the first must be unchanged, and the second must not go back. */
export function isSuccessor(next: MemberInfo, current: MemberInfo): boolean {
  const layoutOf = ({ groups }: MemberInfo): string =>
    JSON.stringify(groups.map(({ name, shards }) => [name, shards.map(({ from, to }) => [from, to])]))
  const { id, generation } = current.lineage ?? { id: current.clusterId, generation: 0 }
  const isLater =
    next.lineage !== undefined && next.lineage.id === id && next.lineage.generation >= generation
  const isOther = next.clusterId !== undefined && next.clusterId !== current.clusterId
  return isOther && isLater && layoutOf(next) === layoutOf(current)
}

function identityOf({ clusterId, groups }: MemberInfo): string {
  return `${clusterId} ${groups.map(({ name }) => name)}`
}
