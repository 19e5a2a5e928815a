/** The lines of `synod status` about TLS: each node's mode and certificate, and links that TLS prevents. */

import type { TlsStatus } from '@synod/cluster/node/metrics/tls-metrics.ts'
import type { LinkStatus } from '@synod/runtime/host'
import { printable } from '../program/output.ts'

type Responses<Body> = readonly { readonly id: string; readonly answer: Body }[]

const steps = {
  allow: 'allow (step 1 of 3: accepts TLS, connects in plaintext)',
  prefer: 'prefer (step 2 of 3: connects with TLS, accepts plaintext)',
  require: 'require',
}

const httpsSteps = {
  allow: 'allow (step 1 of 3: accepts mutual TLS, connects without a certificate)',
  prefer: 'prefer (step 2 of 3: connects with mutual TLS, accepts members without it)',
  require: 'require',
}

/** Empty for a plaintext cluster. */
export function tlsLines(
  nodes: Responses<{ readonly tls?: TlsStatus }>,
  links: Responses<readonly LinkStatus[]>,
): string[] {
  const isUsed = nodes.some(({ answer }) => answer.tls !== undefined)
  const states = isUsed ? nodes.map(({ id, answer }) => `${id}: ${describe(answer.tls)}`) : []
  const failures = links.flatMap(({ id, answer }) =>
    answer
      .filter(link => link.state !== 'connected' && link.lastCloseCause === 'tls')
      .map(({ peer, lastClose }) => `${id} cannot connect to ${peer}: ${lastClose}`),
  )
  return [...states, ...failures].map(line => printable(line))
}

function describe(status: TlsStatus | undefined): string {
  if (status === undefined) return 'off'
  const { mode, isHttpsServer, expiresAtMs, trustedCas, plaintextConnections, reloadError } = status
  const expiry = new Date(expiresAtMs).toISOString().replace('.000', '')
  return [
    status.lacksMutualTls ? 'HTTPS without mutual TLS' : (isHttpsServer ? httpsSteps : steps)[mode],
    `certificate ${expiresAtMs < Date.now() ? 'expired' : 'expires'} ${expiry}`,
    ...(trustedCas > 1 ? [`${trustedCas} trusted CAs`] : []),
    ...(mode === 'prefer' && !isHttpsServer
      ? [`plaintext connections since start: ${plaintextConnections}`]
      : []),
    ...(reloadError === undefined ? [] : [`reload failed: ${reloadError}`]),
  ].join(', ')
}
