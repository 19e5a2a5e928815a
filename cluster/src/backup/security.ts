/** [BU37, TK8] The security settings and named tokens that a backup records, and what a restore makes of them. */
import { randomBytes } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type DisabledToken, type GroupCopy, type TokenTable, tokensKey } from '@synod/actors'
import { z } from 'zod'
import { clusterLine } from '../config/command.ts'
import type { Begin, Moment, SavedTokens, SecuritySettings, Timeline } from './format.ts'
import { hashOf } from './head/folder-record.ts'
import type { Head } from './head/record.ts'

interface Configured {
  readonly tls?: unknown
  readonly requireToken?: boolean | undefined
  readonly token?: string | undefined
  readonly tokenFile?: string | undefined
  readonly isApplication?: boolean
}

/** Of a node or a local cluster. */
export function securityOf({ tls, requireToken, token, tokenFile }: Configured): SecuritySettings {
  const accessToken = (token ?? tokenFile) !== undefined
  return { tls: tls !== undefined, requireToken: requireToken === true || accessToken, accessToken }
}

/** Includes disabled tokens, and omits the signing keys, which are secret. */
export function savedTokens({ version, tokens, disabled = [] }: TokenTable, hasLease = false): SavedTokens {
  return {
    version,
    tokens: [...tokens.map(({ signingKey: _, ...token }) => token), ...disabled],
    ...(hasLease && { enabled: tokens.map(({ name }) => name) }),
  }
}

/** Identifies a token in the head, which is not encrypted. A value that is registered again counts as another token. */
function fingerprintOf({ hash, createdMs }: DisabledToken): string {
  return hashOf([hash, createdMs])
}

export function listedTokens(table: TokenTable | undefined): Head['tokens'] {
  return (
    table && {
      version: table.version,
      enabled: table.tokens.map(fingerprintOf),
      disabled: (table.disabled ?? []).map(fingerprintOf),
    }
  )
}

/**
 * [TK16] The header of the current point without the tokens that were revoked after it. `head` is the record that a seamless
 * takeover has followed. Undefined if a revocation may have been lost.
 */
export function withoutRevoked(begin: Begin, { tokens: listed, isComplete }: Head): Begin | undefined {
  const saved = begin.tokens
  if (listed === undefined) return isComplete ? begin : undefined
  // A segment that the head does not name yet can have a later table.
  if (saved === undefined || saved.version > listed.version) return begin
  const remaining = [...listed.enabled, ...(listed.disabled ?? [])]
  const tokens = saved.tokens.filter(token => remaining.includes(fingerprintOf(token)))
  const enabled = saved.enabled?.filter(name => tokens.some(token => token.name === name))
  return { ...begin, tokens: { ...saved, tokens, ...(enabled && { enabled }) } }
}

/** The header with the tokens of a restore point. A new leader may briefly record an outdated copy. */
export function withTokensOf(begin: Begin, { tokens }: Moment): Begin {
  return tokens !== undefined && tokens.version >= (begin.tokens?.version ?? -1)
    ? { ...begin, tokens }
    : begin
}

/** Drops other fields, such as the signing key. */
const tokenList = z.array(
  z.object({
    name: z.string(),
    role: z.enum(['client', 'metrics', 'viewer', 'operator']),
    read: z.array(z.string()),
    write: z.array(z.string()),
    hash: z.string(),
    createdMs: z.number(),
    expiresMs: z.number().exactOptional(),
  }),
)
const tokenFile = z.object({
  timeline: z.string().optional(),
  table: z.object({ version: z.number(), tokens: tokenList, disabled: tokenList.default([]) }),
})

/** From the copy in the folder of a stopped node. */
export function salvagedTokens(folder: string, timeline: Timeline | undefined): Pick<Begin, 'tokens'> {
  try {
    const file = tokenFile.parse(JSON.parse(readFileSync(join(folder, 'tokens.json'), 'utf8')))
    const { version, tokens, disabled } = file.table
    return file.timeline === timeline?.id ? { tokens: { version, tokens: [...tokens, ...disabled] } } : {}
  } catch {
    // A missing or corrupt copy must not prevent a salvage. The restore warns that it has no tokens.
    return {}
  }
}

/** The initial state of the directory group, if there are tokens to restore. `create` returns an empty state. */
export function restoredDirectory(
  begin: Begin,
  enabled: readonly string[],
  create: () => GroupCopy,
): readonly GroupCopy[] {
  const saved = begin.tokens?.tokens ?? []
  if (saved.length === 0) return []
  const disabled = saved.filter(({ name }) => !enabled.includes(name))
  const tokens = saved
    .filter(({ name }) => enabled.includes(name))
    .map(token => ({ ...token, signingKey: randomBytes(16).toString('hex') }))
  const copy = create()
  copy.edit(store => store.put(tokensKey, { version: 1, tokens, disabled } satisfies TokenTable))
  return [copy]
}

function disabledWarning(tokens: readonly DisabledToken[]): string {
  const names = tokens.map(({ name }) => name).join(', ')
  const enable = clusterLine('token', 'enable', '--all')
  return `named tokens are restored disabled (${names}); revoke any that were revoked after the backup, then run: ${enable}`
}

export function securityWarnings(
  { security, salvage, sequence, tokens }: Begin,
  config: Configured,
  enabled: readonly string[] = [],
): string[] {
  // Such a backup is older than TLS, `requireToken` and named tokens.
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
      'the original cluster required a token for the shop, but the restored one does not; configure access.requireToken to keep that',
    )
  }
  if (security?.accessToken && !accessToken) {
    warnings.push('the access token is not restored; configure access.tokenFile to keep it')
  }
  const names = security?.tokenNames
  if (tokens !== undefined) {
    const disabled = tokens.tokens.filter(({ name }) => !enabled.includes(name))
    if (disabled.length > 0) warnings.push(disabledWarning(disabled))
  } else if (names !== undefined && names.length > 0) {
    const create = clusterLine('token', 'create', 'NAME', '--from-file', 'FILE')
    warnings.push(
      `named tokens are not restored (${names.join(', ')}); register each again, with its permissions: ${create}`,
    )
  }
  const mayLackTokens = names === undefined || (isUncertain && names.length === 0)
  const unknown = [
    ...(isUncertain && !security?.tls && !tls ? ['TLS'] : []),
    ...(isUncertain && !security?.requireToken && !requireToken ? ['access.requireToken'] : []),
    ...(tokens === undefined && mayLackTokens ? ['named tokens'] : []),
  ]
  if (unknown.length > 0) {
    const list = new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(unknown)
    warnings.push(`the restored cluster has no ${list}; if the original had any, set them up again`)
  }
  return warnings
}
