import type { Requested } from '@synod/cluster/edge'

/** Whether the cluster failed to serve the request, unlike one that it rejected as invalid. Status 0: not HTTP. */
export function isServerError({ status, outcome }: Pick<Requested, 'status' | 'outcome'>): boolean {
  return status >= 500 || (status === 0 && outcome !== 'ok' && outcome !== 'refused')
}
