/** Why this page cannot change the cluster now: it may have been let in only to look, or show the past. */
import { useTimeSelection } from '../time-selection/selection.ts'
import { useAnswer } from './answer.ts'
import { useSilence, useView } from './index.ts'

export const onlyLooks = 'The viewer role is read-only.'
export const onlyRecorded = 'A saved recording is read-only.'
export const needsFaults = 'Fault injection requires a cluster started with --faults.'

/** A server that is only busy, in seconds, still takes what it is sent. */
const busyS = 10

export function useMayAct(): boolean {
  return useAnswer<{ readonly role: 'viewer' | 'operator' }>('/api/access')?.role !== 'viewer'
}

/** In words for the reader. Undefined if it can. */
export function useWhyNot(): string | undefined {
  const mayAct = useMayAct()
  const { isLive } = useTimeSelection()
  const silence = useSilence()
  const { value: overview } = useView('overview')
  if (overview?.recorded !== undefined) return onlyRecorded
  if (!mayAct) return onlyLooks
  if (!isLive) return 'Historical views are read-only. Go live first.'
  return silence === undefined || silence < busyS ? undefined : 'Disconnected from the cluster.'
}

/** The same for faults, which not every cluster allows. */
export function useWhyNoFault(faultsAllowed: boolean | undefined): string | undefined {
  const why = useWhyNot()
  return faultsAllowed === false && why !== onlyRecorded ? needsFaults : why
}
