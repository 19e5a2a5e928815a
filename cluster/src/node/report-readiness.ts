/** Decides when a launcher may count a node as ready. */
import type { ToLauncher } from '../process/parent.ts'
import type { HostedNode } from './host.ts'

/** How long a start waits for the leaders of all groups before it counts as ready without them. */
const ledWithinMs = 3000
/** If none of them has one after this time, the launcher tells its user. */
const leaderWithinMs = 30_000
const lookAgainMs = 200

/** Resolves after it has reported `ready`, or when `hasStopped` returns true. */
export async function reportReadiness(
  hosted: HostedNode,
  send: (message: ToLauncher) => void,
  hasStopped: () => boolean = () => false,
): Promise<void> {
  // A launcher also starts the nodes that have left, and must not wait for a rejected one.
  void hosted.whenRejected.then(() => send({ type: 'ready' }))
  await hosted.whenReady
  await hosted.whenLed(ledWithinMs)
  const late = setTimeout(
    () => send({ type: 'troubled', message: 'no group has a leader; see: synod status' }),
    leaderWithinMs,
  )
  while (!hasStopped() && !hosted.hasHeardLeader())
    await new Promise(resolve => setTimeout(resolve, lookAgainMs))
  clearTimeout(late)
  if (!hasStopped()) send({ type: 'ready' })
}
