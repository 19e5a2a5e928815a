/** Members on several hosts connect in plaintext only if the operator has allowed it. */
import type { NodeConfig } from './config.ts'
import { isLoopback } from './endpoint.ts'

/**
 * Returns why the node must not start, if anything. The consent of a standalone node is an environment variable.
 * `consent` names the remedy in the caller's terms.
 */
export function plaintextProblem(
  { members, later = [], tls }: Pick<NodeConfig, 'members' | 'later' | 'tls'>,
  consent = 'the environment variable SYNOD_ALLOW_PLAINTEXT=true',
): string | undefined {
  const all = [...members, ...later]
  const isAllowed = /^(true|1)$/i.test(process.env.SYNOD_ALLOW_PLAINTEXT ?? '')
  if (tls !== undefined || isAllowed || all.length === 1) return undefined
  const remote = all.find(({ host, isSecure }) => !isSecure && !isLoopback(host))
  return (
    remote &&
    `the members would exchange data unencrypted over the network (${remote.id} is at ${remote.host}). ` +
      `Configure tls with certFile, keyFile and caFile; a running cluster starts with its mode allow. On a private network, you can instead set ${consent}`
  )
}
