/** `/admin/tokens`: creates, lists and revokes named tokens through the directory (SPEC.md). */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Changed, MapAnswer, ShardMap, TokenRecord, TokenTable } from '@synod/actors'
import { type DirectoryMessage, directoryGroup } from '@synod/actors'
import { Hono } from 'hono'
import { z } from 'zod'
import { keyspacesOf } from '../../config/stored-layout.ts'
import { jsonBody } from '../gateway/body.ts'
import { parseName } from '../gateway/operations.ts'
import { parse } from '../gateway/parse.ts'
import { builtInNames } from '../gateway/principal.ts'
import { HttpProblem } from '../gateway/problem.ts'
import { generateToken, hasExpired, hashToken, tokenFormat } from '../http/auth/token-verifier.ts'
import { type Asking, askLeader, withDeadline } from '../members/directory.ts'
import { requireVersion, type VersionView } from '../members/require-version.ts'
import type { TokenService } from './token-service.ts'

export interface TokenPorts {
  readonly node: Asking & { readonly node: string }
  readonly map: () => ShardMap
  readonly level: VersionView
  readonly tokens: Pick<TokenService, 'local' | 'publish'>
}

export const maxTokens = 256
const maxKeyspaces = 32
const maxTtlMs = 3_650 * 86_400_000
/** With the wait for acknowledgements, below the CLI's timeout of 15 s. */
const changeTimeoutMs = 10_000
const listTimeoutMs = 1_500
const pollMs = 50

const keyspaces = z.array(z.string().max(63)).max(maxKeyspaces).default([])
const schema = z.strictObject({
  role: z.enum(['client', 'metrics', 'viewer', 'operator']).default('client'),
  read: keyspaces,
  write: keyspaces,
  ttlMs: z.int().min(1).max(maxTtlMs).optional(),
  /** For a token that the caller has generated. With it, the request is idempotent. */
  hash: z
    .string()
    .regex(/^[0-9a-f]{64}$/, 'must be a SHA-256 hash in lowercase hex')
    .optional(),
})
export type TokenRequest = z.input<typeof schema>

export interface TokenInfo extends Pick<TokenRecord, 'name' | 'role' | 'read' | 'write'> {
  readonly createdAt: string
  readonly expiresAt: string | null
  readonly isExpired: boolean
}
export interface Propagation {
  /** The nodes that have not acknowledged the current tokens. */
  readonly pendingNodes: readonly string[]
}
export interface TokenList extends Propagation {
  readonly tokens: readonly TokenInfo[]
  /** False if the directory did not respond, and this is the node's own copy. */
  readonly isCurrent: boolean
}

export function tokenRoutes(ports: TokenPorts): Hono {
  return new Hono()
    .get('/token-table', c => c.json(ports.tokens.local()))
    .get('/tokens', async c => c.json(await listTokens(ports)))
    .put('/tokens/:name', async c =>
      c.json(await createToken(c.req.param('name'), await jsonBody(c), ports), 200, {
        'Cache-Control': 'no-store',
      }),
    )
    .delete('/tokens/:name', async c => c.json(await revokeToken(c.req.param('name'), ports)))
}

export async function listTokens(ports: TokenPorts): Promise<TokenList> {
  const stored = await readDirectory(withDeadline(ports.node, performance.now() + listTimeoutMs), ports)
  const table = newest(stored?.tokens, ports)
  const pendingNodes = await ports.tokens.publish(table)
  return { tokens: table.tokens.map(infoOf), isCurrent: stored !== undefined, pendingNodes }
}

/** Throws `HttpProblem`. */
export async function createToken(
  name: string,
  body: unknown,
  ports: TokenPorts,
): Promise<TokenInfo & Propagation & { readonly token?: string }> {
  const deadlineMs = performance.now() + changeTimeoutMs
  const { ttlMs, hash, ...scope } = parse(schema, body)
  parseName('token name', name)
  if (builtInNames.includes(name)) throw new HttpProblem(`the token name ${name} is reserved; choose another`)
  const named = [...scope.read, ...scope.write]
  if (scope.role === 'client' && named.length === 0)
    throw new HttpProblem('the token has no permissions: name keyspaces to read or write, or choose a role')
  if (scope.role !== 'client' && named.length > 0)
    throw new HttpProblem(`the ${scope.role} role cannot be combined with keyspace permissions`)
  // [TK2]
  await requireVersion(ports.level, {
    feature: 'tokens',
    deadlineMs,
    notFinalized:
      'named tokens require a finalized upgrade (this disables rollback): synod upgrade --confirm',
  })
  const token = generateToken()
  const createdMs = Date.now()
  let record: TokenRecord = {
    name,
    ...scope,
    hash: hash ?? hashToken(token),
    signingKey: randomBytes(16).toString('hex'),
    createdMs,
    ...(ttlMs !== undefined && { expiresMs: createdMs + ttlMs }),
  }
  const propagation = await changeTokens(ports, deadlineMs, (tokens, map) => {
    const existing = tokens.find(other => other.name === name || other.hash === record.hash)
    if (existing !== undefined) {
      if (hasExpired(existing) || settingsOf(existing) !== settingsOf(record))
        throw conflict(
          `token ${existing.name} already exists with this name or value; revoke it first, or use another`,
        )
      record = existing
      return undefined
    }
    const known = keyspacesOf(map)
    const unknown = named.find(keyspace => keyspace !== '*' && !known.includes(keyspace))
    if (unknown !== undefined)
      throw new HttpProblem(
        `there is no keyspace ${JSON.stringify(unknown)}; keyspaces: ${known.sort().join(', ')}`,
      )
    if (tokens.length >= maxTokens)
      throw conflict(
        `a cluster can have at most ${maxTokens} tokens, including expired ones: revoke one first`,
      )
    return [...tokens, record]
  })
  return { ...infoOf(record), ...propagation, ...(hash === undefined && { token }) }
}

/** Throws `HttpProblem`. */
export function revokeToken(name: string, ports: TokenPorts): Promise<Propagation> {
  let target: TokenRecord | undefined
  return changeTokens(ports, performance.now() + changeTimeoutMs, tokens => {
    target ??= tokens.find(token => token.name === name)
    if (target === undefined) throw new HttpProblem(describeUnknownName(name, tokens), 404, 'not-found')
    const remaining = tokens.filter(token => token.signingKey !== target?.signingKey)
    return remaining.length < tokens.length ? remaining : undefined
  })
}

/** Whoever finds a leaked token may know only its value, which the error must not repeat. */
function describeUnknownName(text: string, tokens: readonly TokenRecord[]): string {
  if (!tokenFormat.test(text)) return `there is no named token ${JSON.stringify(text)}; see: synod token list`
  const owner = tokens.find(({ hash }) => hash === hashToken(text))
  return owner === undefined
    ? 'no named token has this value; see: synod token list'
    : `this is a token's value, not its name, so nothing was revoked; run: synod token revoke ${owner.name}`
}

/** A compare-and-swap loop. `change` returns undefined if the tokens are already as requested. */
async function changeTokens(
  ports: TokenPorts,
  deadlineMs: number,
  change: (tokens: readonly TokenRecord[], map: ShardMap) => readonly TokenRecord[] | undefined,
): Promise<Propagation> {
  const node = withDeadline(ports.node, deadlineMs)
  let isInDoubt = false
  while (performance.now() < deadlineMs) {
    const stored = await readDirectory(node, ports)
    if (stored !== undefined) {
      const current = newest(stored.tokens, ports)
      const tokens = change(current.tokens, stored.map)
      if (tokens === undefined) return { pendingNodes: await ports.tokens.publish(current) }
      // The clock keeps versions increasing even if a forced bootstrap has discarded the directory's latest entries.
      const table = { version: Math.max(current.version + 1, Date.now()), tokens }
      const result = await askDirectory<Changed>(node, ports, {
        type: 'change',
        epoch: stored.map.epoch,
        tokens: { expected: stored.tokens?.version ?? 0, table },
      })
      if (result?.isDone) return { pendingNodes: await ports.tokens.publish(table) }
      // Even a rejection may be that of a retransmission whose original was committed.
      isInDoubt = true
    }
    await sleep(Math.random() * 2 * pollMs, undefined, { ref: false })
  }
  throw isInDoubt
    ? new HttpProblem(
        'the change was not confirmed, and may have taken effect; see: synod token list',
        504,
        'outcome-unknown',
      )
    : new HttpProblem(
        'the directory has no leader, so no token was changed; see: synod status',
        503,
        'unavailable',
      )
}

function readDirectory(node: Asking, ports: TokenPorts): Promise<MapAnswer | undefined> {
  return askDirectory<MapAnswer>(node, ports, { type: 'getMap', withTokens: true })
}

/** Starts with the local replica, which knows the leader, so that an unreachable member does not delay a revocation. */
async function askDirectory<Result extends { readonly type: string }>(
  node: Asking,
  ports: TokenPorts,
  message: DirectoryMessage,
): Promise<Result | undefined> {
  const group = ports.map().groups[directoryGroup]
  const rank = (member: string): number => (member === ports.node.node ? 0 : 1)
  return (
    group &&
    askLeader(node, { ...group, members: group.members.toSorted((a, b) => rank(a) - rank(b)) }, message)
  )
}

/** Whatever this node accepts must be listed and revocable, even after a forced bootstrap. */
function newest(stored: TokenTable | undefined, { tokens }: TokenPorts): TokenTable {
  const { table } = tokens.local()
  return stored !== undefined && stored.version >= table.version ? stored : table
}

const conflict = (detail: string): HttpProblem => new HttpProblem(detail, 409, 'refused')

function settingsOf({ name, hash, role, read, write, createdMs, expiresMs }: TokenRecord): string {
  return JSON.stringify([name, hash, role, read, write, expiresMs && expiresMs - createdMs])
}

function infoOf(token: TokenRecord): TokenInfo {
  const { name, role, read, write, createdMs, expiresMs } = token
  const expiresAt = expiresMs === undefined ? null : new Date(expiresMs).toISOString()
  return {
    name,
    role,
    read,
    write,
    createdAt: new Date(createdMs).toISOString(),
    expiresAt,
    isExpired: hasExpired(token),
  }
}
