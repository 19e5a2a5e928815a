/** Reads what a node tells about itself under `/admin`. */
import { handshakeProblem, networkFacts, PollRejected, sendRequest } from '@synod/cli/edge'
import { dashboardClient } from '@synod/cluster/recording'

/** The page is rebuilt every two seconds, so a slow node is asked again then. */
const answerWithinMs = 1_000

/** Polls get no traces, and are not listed as requests. */
export const pollHeaders = { 'user-agent': dashboardClient }

export type AnswerOrProblem<Answer> = { readonly answer: Answer } | { readonly problem: string }

export async function askNode<Answer>(
  url: string,
  path: string,
  adminToken: string,
): Promise<AnswerOrProblem<Answer>> {
  try {
    return { answer: (await getJson(`${url}/admin${path}`, adminToken, answerWithinMs)) as Answer }
  } catch (error) {
    return { problem: (error as Error).message }
  }
}

/** Throws an error that says what is wrong with the server: `does not answer`. */
export async function getJson(url: string, adminToken: string, timeoutMs: number): Promise<unknown> {
  const call = { token: adminToken, timeoutMs, headers: pollHeaders }
  const response = await sendRequest(url, call).catch((error: unknown) => {
    if (networkFacts(error).isConnectionRefused) throw new PollRejected('is not responding', 'connection')
    const problem = handshakeProblem(error)
    throw new Error(problem === undefined ? 'is not responding' : `is unreachable: ${problem}`)
  })
  if (response.ok) return response.json()
  // Its connection is free again only when the answer was read.
  await response.body?.cancel()
  if (response.status === 400 && url.startsWith('http:'))
    throw new Error('returned HTTP 400; if it requires TLS, use an https:// URL')
  if (response.status === 401)
    throw new PollRejected('uses a different cluster secret than this dashboard', 'token')
  throw new Error(`returned HTTP ${response.status}`)
}
