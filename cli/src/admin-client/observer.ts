import { ClusterObserver } from '../overview/observe.ts'
import type { Overview } from '../overview/overview.ts'
import { answerWithinMs } from './ask-nodes.ts'
import { type FoundCluster, getJson } from './find-cluster.ts'
import { addRoutes } from './node-routes.ts'

/** The state of the cluster in one value. Waits for busy nodes. */
export function overviewOf({ nodes, launcher, token }: FoundCluster): Promise<Overview> {
  const get = (url: string, timeoutMs: number) => getJson(url, token, timeoutMs)
  return new ClusterObserver({ nodes, launcher, get, onNodes: addRoutes }).look(answerWithinMs)
}
