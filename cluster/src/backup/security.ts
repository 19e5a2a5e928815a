/** [BU37] The security settings that a backup records, and the warnings for a restore that drops them. */
import { clusterLine } from '../config/command.ts'
import type { Begin, SecuritySettings } from './format.ts'

interface Configured {
  readonly tls?: unknown
  readonly requireToken?: boolean | undefined
  readonly token?: string | undefined
  readonly tokenFile?: string | undefined
  readonly isApplication?: boolean
}

/** Of a node or a local cluster. */
export function securityOf({ tls, requireToken, token, tokenFile }: Configured): SecuritySettings {
  return {
    tls: tls !== undefined,
    requireToken: requireToken === true,
    accessToken: (token ?? tokenFile) !== undefined,
  }
}

export function securityWarnings({ security, salvage, sequence }: Begin, config: Configured): string[] {
  // Releases before 0.3.0 had no TLS, `requireToken` or named tokens.
  if (security === undefined && salvage === undefined) return []
  // A scheduled backup receives restore points after its settings were recorded.
  const isUncertain = security === undefined || sequence !== undefined
  // An application always requires a token, and its own server provides TLS.
  const { tls, requireToken, accessToken } = config.isApplication
    ? { tls: true, requireToken: true, accessToken: true }
    : securityOf(config)
  const warnings: string[] = []
  if (security?.tls && !tls) {
    warnings.push(
      'the original cluster used TLS, but the restored one serves plaintext; configure tls to keep it',
    )
  }
  if (security?.requireToken && !requireToken) {
    warnings.push(
      'the original cluster required a token from local callers, but the restored one does not; configure access.requireToken to keep that',
    )
  }
  if (security?.accessToken && !accessToken) {
    warnings.push('the access token is not restored; configure access.tokenFile to keep it')
  }
  const names = security?.tokenNames
  if (names !== undefined && names.length > 0) {
    const create = clusterLine('token', 'create', 'NAME', '--from-file', 'FILE')
    warnings.push(
      `named tokens are not restored (${names.join(', ')}); register each again, with its permissions: ${create}`,
    )
  }
  const unknown = [
    ...(isUncertain && !security?.tls && !tls ? ['TLS'] : []),
    ...(isUncertain && !security?.requireToken && !requireToken ? ['access.requireToken'] : []),
    ...(names === undefined || (isUncertain && names.length === 0) ? ['named tokens'] : []),
  ]
  if (unknown.length > 0) {
    const list = new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(unknown)
    warnings.push(`the restored cluster has no ${list}; if the original had any, set them up again`)
  }
  return warnings
}
