/** Calls the public API of any node. The next node is asked only if the first cannot be reached at all. */

import { Failure } from '@synod/cluster/process/failure.ts'
import { stoppedNodes } from './ask-nodes.ts'
import { type AdminCall, answerOf, bodyOf, type FoundCluster, request, wasNotSent } from './find-cluster.ts'

export interface Called {
  readonly status: number
  readonly body: unknown
}

/** Throws `Failure` if no node answers, or if the status of the answer is an error that is not in `expected`. */
export async function callAny(
  found: FoundCluster,
  path: string,
  call: Omit<AdminCall, 'token'> = {},
  expected: readonly number[] = [],
): Promise<Called> {
  let last = new Failure('no node is running')
  const stopped = await stoppedNodes(found)
  for (const { url } of found.nodes.filter(({ id }) => !stopped.has(id))) {
    let response: Response
    try {
      response = await request(`${url}${path}`, {
        ...call,
        token: found.token,
        timeoutMs: call.timeoutMs ?? 30_000,
      })
    } catch (error) {
      if (!(error instanceof Failure)) throw error
      last = error
      // A write may have reached a node that then fell silent, so it is not sent twice.
      if ((call.method ?? 'GET') !== 'GET' && !wasNotSent(error)) {
        throw new Failure(`${error.message}; the outcome is unknown`)
      }
      continue
    }
    if (expected.includes(response.status)) return { status: response.status, body: await bodyOf(response) }
    return { status: response.status, body: await answerOf(response, `${url}${path}`) }
  }
  throw last
}
