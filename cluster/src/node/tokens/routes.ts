/** `/admin/tokens`: creates, lists, enables and revokes named tokens through the directory (../SPEC.md). */

import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Changed,
  type DirectoryMessage,
  type DisabledToken,
  directoryGroup,
  type MapAnswer,
  type ShardMap,
  type TokenRecord,
  type TokenTable,
} from '@synod/actors'
import { Hono } from 'hono'
import { z } from 'zod'
import { keyspacesOf } from '../../config/stored-layout.ts'
import { jsonBody } from '../gateway/body.ts'
import { parseName } from '../gateway/operations.ts'
import { parse } from '../gateway/parse.ts'
import { builtInNames } from '../gateway/principal.ts'
import { HttpProblem, notFound, refused, unavailable } from '../gateway/problem.ts'
import { allTokens, generateToken, hasExpired, hashToken, tokenFormat } from '../http/auth/token-verifier.ts'
import { awaitBootstrap, type VersionView } from '../members/await-bootstrap.ts'
import { type Asking, askLeader, withDeadline } from '../members/directory.ts'
import { isExpiring } from './token-monitor.ts'
import type { TokenService } from './token-service.ts'

export interface TokenPorts {
  readonly node: Asking & { readonly node: string }
  readonly map: () => ShardMap
  readonly clusterVersion: VersionView
  readonly tokens: Pick<TokenService, 'local' | 'publish'>
  /** Set if a successor may keep the tokens of this node's last restore point enabled (TK16). */
  readonly tokenFence?: TokenFence | undefined
}

interface TokenFence {
  readonly reason: string | undefined
  reversibleReason(): string | undefined
  whenCurrent(): Promise<void>
  recordRevocations(timeoutMs: number): Promise<boolean>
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

const enableSchema = z
  .strictObject({
    all: z.literal(true).optional(),
    names: z.array(z.string()).min(1).max(maxTokens).optional(),
  })
  .refine(({ all, names }) => (all === undefined) !== (names === undefined), 'specify either all or names')

type Tokens = Required<Omit<TokenTable, 'version'>>

export interface TokenInfo extends Pick<TokenRecord, 'name' | 'role' | 'read' | 'write'> {
  readonly createdAt: string
  readonly expiresAt: string | null
  readonly isExpired: boolean
  readonly expiresSoon: boolean
}
export interface Propagation {
  /** The nodes that have not acknowledged the current tokens. */
  readonly pendingNodes: readonly string[]
}
export interface TokenList extends Propagation {
  readonly tokens: readonly TokenInfo[]
  /** Restored from a backup, and not enabled yet. */
  readonly disabled: readonly TokenInfo[]
  /** False if the directory did not respond, and this is the node's own copy. */
  readonly isCurrent: boolean
}

export interface EnabledTokens extends Propagation {
  /** Without those that were enabled already. */
  readonly enabled: readonly TokenInfo[]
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
    .post('/tokens/enable', async c => c.json(await enableTokens(await jsonBody(c), ports)))
    .delete('/tokens/:name', async c => c.json(await revokeToken(c.req.param('name'), ports)))
}

export async function listTokens(ports: TokenPorts): Promise<TokenList> {
  const stored = await readDirectory(withDeadline(ports.node, performance.now() + listTimeoutMs), ports)
  const table = newest(stored?.tokens, ports)
  const pendingNodes = await ports.tokens.publish(table)
  return {
    tokens: table.tokens.map(infoOf),
    disabled: (table.disabled ?? []).map(infoOf),
    isCurrent: stored !== undefined,
    pendingNodes,
  }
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
  await awaitBootstrap(ports.clusterVersion, deadlineMs)
  const token = generateToken()
  const createdMs = Date.now()
  let record: TokenRecord = {
    name,
    ...scope,
    hash: hash ?? hashToken(token),
    signingKey: newSigningKey(),
    createdMs,
    ...(ttlMs !== undefined && { expiresMs: createdMs + ttlMs }),
  }
  const propagation = await changeTokens(ports, deadlineMs, ({ tokens, disabled }, map) => {
    const collides = (other: DisabledToken): boolean => other.name === name || other.hash === record.hash
    const existing = tokens.find(collides)
    if (existing !== undefined) {
      if (hasExpired(existing) || settingsOf(existing) !== settingsOf(record))
        throw refused(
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
    // [TK15] The new token replaces a disabled one, because scripts register their tokens again after a restore.
    const remaining = disabled.filter(other => !collides(other))
    if (tokens.length + remaining.length >= maxTokens)
      throw refused(
        `a cluster can have at most ${maxTokens} tokens, including expired and disabled ones: revoke one first`,
      )
    return { tokens: [...tokens, record], disabled: remaining }
  })
  return { ...infoOf(record), ...propagation, ...(hash === undefined && { token }) }
}

/** Throws `HttpProblem`. */
export async function revokeToken(name: string, ports: TokenPorts): Promise<Propagation> {
  const deadlineMs = performance.now() + changeTimeoutMs
  let target: DisabledToken | undefined
  let all: readonly DisabledToken[] = []
  // The token may be enabled, or registered again, between two attempts.
  const isOther = ({ hash, createdMs }: DisabledToken): boolean =>
    hash !== target?.hash || createdMs !== target.createdMs
  const propagation = await changeTokens(ports, deadlineMs, current => {
    all = allTokens(current)
    target ??= all.find(token => token.name === name)
    if (all.every(isOther)) return undefined
    return { tokens: current.tokens.filter(isOther), disabled: current.disabled.filter(isOther) }
  })
  if ((await ports.tokenFence?.recordRevocations(Math.max(0, deadlineMs - performance.now()))) === false)
    throw unconfirmed('it is not recorded in the backup bucket yet')
  // An unconfirmed revocation may have removed the token, so its absence is reported only once the bucket has recorded that.
  if (target === undefined) throw notFound(describeUnknownName(name, all, 'revoke'))
  return propagation
}

/** [TK15] Throws `HttpProblem`. */
export async function enableTokens(body: unknown, ports: TokenPorts): Promise<EnabledTokens> {
  const { names } = parse(enableSchema, body)
  const isSelected = ({ name }: DisabledToken): boolean => names?.includes(name) ?? true
  let enabled: readonly DisabledToken[] = []
  const propagation = await changeTokens(ports, performance.now() + changeTimeoutMs, current => {
    const all = allTokens(current)
    const unknown = names?.find(name => !all.some(token => token.name === name))
    if (unknown !== undefined) throw notFound(describeUnknownName(unknown, all, 'enable'))
    if (!current.disabled.some(isSelected)) {
      // An earlier attempt has committed, or lost against a revocation.
      enabled = enabled.filter(({ hash }) => current.tokens.some(token => token.hash === hash))
      return undefined
    }
    enabled = current.disabled.filter(isSelected)
    return {
      tokens: [...current.tokens, ...enabled.map(token => ({ ...token, signingKey: newSigningKey() }))],
      disabled: current.disabled.filter(token => !isSelected(token)),
    }
  })
  return { enabled: enabled.map(infoOf), ...propagation }
}

/** Whoever finds a leaked token may know only its value, which the error must not repeat. */
function describeUnknownName(
  text: string,
  tokens: readonly DisabledToken[],
  command: 'revoke' | 'enable',
): string {
  if (!tokenFormat.test(text)) return `there is no named token ${JSON.stringify(text)}; see: synod token list`
  const owner = tokens.find(({ hash }) => hash === hashToken(text))
  return owner === undefined
    ? 'no named token has this value; see: synod token list'
    : `this is a token's value, not its name, so nothing was ${command}d; run: synod token ${command} ${owner.name}`
}

/** A compare-and-swap loop. `change` returns undefined if the tokens are already as requested. */
async function changeTokens(
  ports: TokenPorts,
  deadlineMs: number,
  change: (current: Tokens, map: ShardMap) => Tokens | undefined,
): Promise<Propagation> {
  const node = withDeadline(ports.node, deadlineMs)
  let isInDoubt = false
  while (performance.now() < deadlineMs) {
    const stored = await readDirectory(node, ports)
    if (stored !== undefined) {
      const current = newest(stored.tokens, ports)
      const changed = change({ disabled: [], ...current }, stored.map)
      if (changed === undefined) return acknowledge(current, ports)
      const { tokens, disabled } = changed
      // The clock keeps versions increasing even if a forced bootstrap has discarded the directory's latest entries.
      const table = {
        version: Math.max(current.version + 1, Date.now()),
        tokens,
        ...(disabled.length > 0 && { disabled }),
      }
      const result = await askDirectory<Changed>(node, ports, {
        type: 'change',
        epoch: stored.map.epoch,
        tokens: { expected: stored.tokens?.version ?? 0, table },
      })
      if (result?.isDone) return acknowledge(table, ports)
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
    : unavailable('the directory has no leader, so no token was changed; see: synod status')
}

/** The last restore point follows the closure of the fence, so it has every table that was published before. */
async function acknowledge(table: TokenTable, { tokens, tokenFence }: TokenPorts): Promise<Propagation> {
  const pendingNodes = await tokens.publish(table)
  await tokenFence?.whenCurrent()
  const reason = tokenFence?.reason ?? tokenFence?.reversibleReason()
  if (reason !== undefined) throw unconfirmed(reason)
  return { pendingNodes }
}

function unconfirmed(reason: string): HttpProblem {
  return new HttpProblem(
    `the change applies on this node, but a replacement may lack it (${reason}); repeat it on the node that serves next`,
    504,
    'outcome-unknown',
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

const newSigningKey = (): string => randomBytes(16).toString('hex')

function settingsOf({ name, hash, role, read, write, createdMs, expiresMs }: TokenRecord): string {
  return JSON.stringify([name, hash, role, read, write, expiresMs && expiresMs - createdMs])
}

function infoOf(token: DisabledToken): TokenInfo {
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
    expiresSoon: !hasExpired(token) && isExpiring(token, Date.now()),
  }
}
