/** `synod token`: prints a built-in token, and manages named tokens. */

import { resolve } from 'node:path'
import { viewerToken } from '@synod/cluster/node/http/auth/access.ts'
import { generateToken, hashToken, tokenFormat } from '@synod/cluster/node/http/auth/token-verifier.ts'
import type {
  EnabledTokens,
  Propagation,
  TokenInfo,
  TokenList,
  TokenRequest,
} from '@synod/cluster/node/tokens/routes.ts'
import { InvalidArgumentError, Option } from 'commander'
import { answered, askAll, askAny, orderAny } from '../admin-client/ask-nodes.ts'
import { type FoundCluster, findCluster, type WhereOptions } from '../admin-client/find-cluster.ts'
import { unitMs } from '../program/arguments.ts'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print, printError, printJson, printResult, table } from '../program/output.ts'
import { clusterSubcommand } from '../program/query-command.ts'
import { type TokenOptions, tokenFor, tokenOptions } from './link.ts'

interface Options extends WhereOptions, Pick<TokenRequest, 'role' | 'read' | 'write'> {
  readonly expires?: number
  readonly fromFile?: string
  readonly all?: true
  readonly json?: true
}

export const token: CommandDefinition = {
  examples: [
    'token create web --write kv --read stock --expires 90d',
    'token create prometheus --role metrics',
    'token list',
    'token revoke web',
    'token enable --all',
    'token --role operator',
  ],
  define(command) {
    const show = command
      .command('show', { isDefault: true })
      .description('print the built-in viewer or operator token (default)')
    tokenOptions(show).action((options: TokenOptions) => {
      const admin = tokenFor(options)
      print(options.role === 'operator' ? admin : viewerToken(admin))
    })
    clusterSubcommand(command, 'create <name>', 'create a named token, and print it once')
      .option('--read <keyspaces>', "comma-separated keyspaces that it may read, or '*'", names)
      .option('--write <keyspaces>', "comma-separated keyspaces that it may read and write, or '*'", names)
      .addOption(
        new Option('--role <role>', 'role, instead of keyspace permissions')
          .choices(['metrics', 'viewer', 'operator'])
          .conflicts(['read', 'write']),
      )
      .option('--expires <time>', 'lifetime, such as 30m, 12h or 90d (default: unlimited)', lifetime)
      .option('--from-file <file>', 'register the token in this file instead of generating one')
      .action(create)
    clusterSubcommand(command, 'list', 'list named tokens and their permissions').action(list)
    clusterSubcommand(command, 'revoke <name>', 'revoke a named token, and close its connections').action(
      revoke,
    )
    clusterSubcommand(command, 'enable [names...]', 'enable named tokens that were restored from a backup')
      .option('--all', 'enable all of them, including any that were revoked after the backup')
      .action(enable)
  },
}

function names(text: string, earlier: string[] = []): string[] {
  return [...new Set([...earlier, ...text.split(',').map(name => name.trim())])]
}

function lifetime(text: string): number {
  const [, count, unit = ''] = /^([1-9]\d*)([smhd])$/.exec(text) ?? []
  if (count === undefined) throw new InvalidArgumentError('Expected a duration, such as 30m, 12h or 90d.')
  return Number(count) * (unitMs[unit] ?? 0)
}

const pathOf = (name: string): string => `/tokens/${encodeURIComponent(name)}`

/** Puts a node that can reach the directory first, so that a token can be revoked during a partition. */
async function findQuorum(where: WhereOptions): Promise<FoundCluster> {
  const found = await findCluster(where)
  const lists = answered(await askAll<TokenList>(found, '/tokens'))
  const first = lists.find(({ answer }) => answer.isCurrent)
  return first === undefined
    ? found
    : { ...found, nodes: [first, ...found.nodes.filter(({ id }) => id !== first.id)] }
}

/** The token is generated here, so that it is not sent to the cluster and a retry at another node is idempotent. */
async function create(
  name: string,
  { role, read, write, expires, fromFile, json, ...where }: Options,
): Promise<void> {
  if ((role ?? read ?? write) === undefined)
    throw usageError('specify the permissions with --read, --write or --role')
  const token = fromFile === undefined ? generateToken() : await tokenIn(fromFile)
  const request: TokenRequest = { role, read, write, ttlMs: expires, hash: hashToken(token) }
  const created = await orderAny<TokenInfo & Propagation>(
    await findQuorum(where),
    pathOf(name),
    request,
    'PUT',
  )
  if (json === true) printJson({ ...created, ...(fromFile === undefined && { token }) })
  else print(fromFile === undefined ? token : `token ${name} registered`)
  warnOfPending(created, 'reject this token')
}

async function tokenIn(file: string): Promise<string> {
  const { readToken } = await import('@synod/cluster/config/config.ts')
  const token = readToken(resolve(file), '--from-file')
  if (tokenFormat.test(token)) return token
  throw usageError(
    `${file} must contain "synod_" and 32 to 200 random letters or digits: echo "synod_$(openssl rand -hex 32)"`,
  )
}

async function list({ json, ...where }: Options): Promise<void> {
  const result = await askAny<TokenList>(await findQuorum(where), '/tokens')
  const { tokens, disabled = [] } = result
  if (json === true) printJson(result)
  else if (tokens.length + disabled.length === 0) print('no named tokens')
  else
    print(
      table(
        [...tokens, ...disabled],
        [
          { title: 'name', value: row => row.name },
          { title: 'role', value: row => row.role },
          { title: 'read', value: row => row.read.join(',') },
          { title: 'write', value: row => row.write.join(',') },
          { title: 'created', value: row => row.createdAt },
          { title: 'expires', value: row => `${row.expiresAt ?? 'never'}${expiryNote(row)}` },
          ...(disabled.length > 0
            ? [
                {
                  title: 'state',
                  value: (row: TokenInfo) => (disabled.includes(row) ? 'disabled' : 'enabled'),
                },
              ]
            : []),
        ],
      ),
    )
  if (disabled.length > 0)
    printError('warning: restored tokens are rejected until you enable them: synod token enable --all')
  if (!result.isCurrent) printError('warning: the directory did not respond, so this list may be outdated')
  warnOfPending(result, 'use an earlier list')
}

function expiryNote({ isExpired, expiresSoon }: TokenInfo): string {
  if (isExpired) return ' (expired)'
  return expiresSoon ? ' (soon)' : ''
}

async function enable(names: readonly string[], { all, json, ...where }: Options): Promise<void> {
  if (all ? names.length > 0 : names.length === 0) throw usageError('specify either token names or --all')
  const result = await orderAny<EnabledTokens>(
    await findQuorum(where),
    '/tokens/enable',
    all ? { all } : { names },
    'POST',
  )
  if (json === true) printJson(result)
  else if (result.enabled.length === 0) print(all ? 'no disabled tokens' : 'already enabled')
  else
    for (const { name, isExpired } of result.enabled)
      print(`token ${name} enabled${isExpired ? ', but it has expired' : ''}`)
  warnOfPending(result, 'reject these tokens')
}

async function revoke(name: string, { json, ...where }: Options): Promise<void> {
  const result = await orderAny<Propagation>(await findQuorum(where), pathOf(name), undefined, 'DELETE')
  printResult({ json }, result, `token ${name} revoked`)
  warnOfPending(result, 'still accept this token')
}

function warnOfPending({ pendingNodes }: Propagation, effect: string): void {
  if (pendingNodes.length > 0)
    printError(`warning: ${pendingNodes.join(', ')} did not respond, and may ${effect} until reconnected`)
}
