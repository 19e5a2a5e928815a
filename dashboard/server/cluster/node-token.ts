/** The admin token that the dashboard sends to the nodes. */
import { type DashboardSettings, tokenOf } from '@synod/cli/edge'

/** Called for each request, because an application without a secret has a new token after each restart. */
export type NodeToken = () => string

/** Without `/proc`, each lookup starts `ps`. */
const maxAgeMs = 500

/** `own` is the token that the dashboard itself accepts. */
export function nodeToken(
  { nodes, usesLocalTokens }: Pick<DashboardSettings, 'nodes' | 'usesLocalTokens'>,
  own: string,
): NodeToken {
  if (usesLocalTokens !== true) return () => own
  let latest = 'unknown'
  let readAtMs = Number.NEGATIVE_INFINITY
  return () => {
    if (performance.now() - readAtMs < maxAgeMs) return latest
    const published = nodes.map(({ url }) => tokenOf(url)).find(Boolean)
    // While the given nodes are down, the other members still accept their token.
    if (published === undefined) return latest
    latest = published
    readAtMs = performance.now()
    return latest
  }
}
