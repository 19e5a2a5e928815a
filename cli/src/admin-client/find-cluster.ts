/** Finds the cluster that a command is about: by `--url` of any node or of the base port, or by its data folder. */
import { existsSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { clusterLine } from '@synod/cluster/config/command.ts'
import { isLoopback } from '@synod/cluster/config/endpoint.ts'
import { advertisedNodes, handshakeProblem, trustCaFile } from '@synod/cluster/config/tls-client.ts'
import { type RunningCluster, readRunning } from '@synod/cluster/launcher/running.ts'
import { adminToken } from '@synod/cluster/node/http/auth/access.ts'
import { relayHeaders } from '@synod/cluster/node/http/relay-headers.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { serverAt } from '@synod/cluster/process/port-token.ts'
import { isAlive } from '@synod/cluster/process/process-id.ts'
import type { Command } from 'commander'
import { reasonOf } from './entry-point.ts'
import { addRoutes, type NodeAt, routedFetch, setEntryPoints } from './node-routes.ts'
import { dataHelp, usualData } from './paths.ts'
import { factsOf, networkFacts, RequestFailure } from './request-failure.ts'
import { tlsServerNameOption } from './tls-server-name.ts'

export interface WhereOptions {
  readonly url?: string
  readonly data?: string
  readonly token?: string
  readonly secretFile?: string
  readonly caFile?: string
  readonly tlsServerName?: string
}
export type { NodeAt }
export interface FoundCluster {
  readonly nodes: readonly NodeAt[]
  /** The launcher's URL, if there is a launcher. */
  readonly launcher: string | undefined
  readonly token: string | undefined
}

export function whereOptions(command: Command): Command {
  return command
    .option('--data <folder>', dataHelp)
    .option(
      '--url <url>',
      'URL of a node or of the base port, instead of a data folder: http://127.0.0.1:8000, or 8000',
    )
    .option('--token <token>', 'API token for remote access (or set SYNOD_TOKEN)')
    .option('--secret-file <file>', 'file with the cluster secret, instead of --token')
    .option('--ca-file <file>', 'CA certificate of a TLS cluster (or set SYNOD_CA_FILE)')
    .option(...tlsServerNameOption)
}

export function dataFolder(options: WhereOptions): string {
  return options.data === undefined ? usualData(process.cwd()) : resolve(options.data)
}

const askByUrl =
  'connect to its cluster with --url, for example http://127.0.0.1:3001/_synod for an application'

/** Throws `Failure` if there is no cluster. With `isDataOnly`, a token that may not list the nodes uses the one at `--url`. */
export async function findCluster(options: WhereOptions, { isDataOnly = false } = {}): Promise<FoundCluster> {
  const token = options.token ?? (await tokenFrom(options.secretFile)) ?? process.env.SYNOD_TOKEN
  const caFile = options.caFile ?? (process.env.SYNOD_CA_FILE || undefined)
  const caSetting = options.caFile !== undefined ? '--ca-file' : caFile ? 'SYNOD_CA_FILE' : 'tls.caFile'
  if (options.url !== undefined) {
    const url = serverUrl(options.url, (caFile ?? options.tlsServerName) !== undefined)
    trustCaFile(caFile ?? localServer(url)?.tls?.caFile, caSetting)
    setEntryPoints([url], options)
    const found = await findByUrl(url, token ?? tokenOf(url), isDataOnly)
    addRoutes(url, found.nodes)
    return found
  }
  const data = dataFolder(options)
  const running = readRunning(data)
  if (running === undefined) {
    if (existsSync(join(data, 'node.db')))
      throw new Failure(`${data} is the data folder of a single process: ${askByUrl}`)
    throw new Failure(
      `no cluster is running in ${data}; start one with: ${clusterLine('start', ...sameCluster(options))}`,
    )
  }
  if (!isAlive(running.launcher) && !running.nodes.some(node => isAlive(node.process))) {
    throw new Failure(
      `the cluster in ${data} exited unexpectedly; start it again with: ${clusterLine('start', '--data', data)}`,
    )
  }
  trustCaFile(caFile ?? running.caFile, caSetting)
  setEntryPoints([], { isVacant: url => isVacant(readRunning(data) ?? running, url) })
  const launcher = running.launcherUrl ?? running.dashboard
  return { nodes: running.nodes, launcher, token: token ?? running.adminToken }
}

/** [ND12] Whether the URL is that of a process of this cluster that has exited. Any user may have taken its port. */
function isVacant({ nodes, launcher, launcherUrl, adminToken }: RunningCluster, url: string): boolean {
  const owner = [...nodes, { url: launcherUrl, process: launcher }].find(
    server => URL.parse(server.url)?.host === new URL(url).host,
  )
  // With a full disk, the launcher cannot record that it has restarted a node.
  return owner !== undefined && !isAlive(owner.process) && tokenOf(url) !== adminToken
}

async function tokenFrom(secretFile: string | undefined): Promise<string | undefined> {
  if (secretFile === undefined) return undefined
  // Few commands need it, and it loads much.
  const { readSecret } = await import('@synod/cluster/config/config.ts')
  return adminToken(readSecret(resolve(secretFile), '--secret-file'))
}

/** That of a server on this machine, if this user runs it. */
export function tokenOf(url: string): string | undefined {
  return localServer(url)?.token
}

/** [ND12] Pass a URL from `serverUrl`, because `localhost` may also resolve to an address that another user has taken. */
export function localServer(url: string): ReturnType<typeof serverAt> {
  const { hostname, port, protocol } = new URL(url)
  const server = serverAt(Number(port) || (protocol === 'https:' ? 443 : 80))
  const { address = '127.0.0.1' } = server ?? {}
  const host = hostname === 'localhost' ? loopbackOf(address) : hostname.replace(/^\[|\]$/g, '')
  const isWildcard = address === '::' || (address === '0.0.0.0' && host !== '::1')
  return host === address || (isWildcard && isLoopback(host)) ? server : undefined
}

/** The address that `localhost` must mean to reach a server that listens on `address`. */
const loopbackOf = (address: string | undefined): string => (address === '::1' ? address : '127.0.0.1')

/** The options with which another command finds the same cluster. */
export function sameCluster({ url, data, secretFile, caFile, tlsServerName }: WhereOptions): string[] {
  const options = {
    '--url': url,
    '--data': data,
    '--secret-file': secretFile,
    '--ca-file': caFile,
    '--tls-server-name': tlsServerName,
  }
  return Object.entries(options).flatMap(([name, value]) => (value === undefined ? [] : [name, value]))
}

/** A port alone means this machine. Host and port need no scheme. */
export function urlOf(text: string): string {
  const endpoint = /^\d+(\/|$)/.test(text) ? `127.0.0.1:${text}` : text
  const url = (/^[^/]+:\d+(\/|$)/.test(endpoint) ? `http://${endpoint}` : endpoint).replace(/\/+$/, '')
  if (/^https?:/.test(url) && URL.canParse(url)) return url
  throw new Failure(`${text} is not a URL; try http://127.0.0.1:8000, or 8000 alone`, exitCode.usage)
}

/** As `urlOf`, but the default scheme is that of a local TLS server, or else https with `preferTls`. */
export function serverUrl(text: string, preferTls = false): string {
  const url = urlOf(text)
  const server = localServer(url)
  const tls = server?.tls
  // In the mode `allow`, other nodes may not serve TLS yet.
  const isSecure = tls === undefined ? preferTls : tls.mode !== 'allow'
  const full = isSecure && !/^https?:\/\//.test(text) ? url.replace(/^http:/, 'https:') : url
  // With TLS, the certificate identifies the server, and it may cover only the name.
  if (server === undefined || full.startsWith('https:')) return full
  return full.replace(/(?<=^http:\/\/)localhost\b/i, server.address === '::1' ? '[::1]' : '127.0.0.1')
}

async function findByUrl(url: string, token: string | undefined, isDataOnly: boolean): Promise<FoundCluster> {
  const probe = (path: string): Promise<Response> =>
    request(`${url}${path}`, { token, timeoutMs: firstAnswerMs })
  const first = await probe('/api/cluster')
  const cluster = await knownAnswer(first)
  if (cluster !== undefined) return { nodes: nodesOf(url, cluster), launcher: url, token }
  const onlyEntry = { nodes: [{ id: new URL(url).host, url }], launcher: undefined, token }
  // The node would count and log the next request as a rejection.
  if (isDataOnly && first.headers.get(relayHeaders.role) === 'client') return onlyEntry
  const response = await probe('/admin/status')
  if (isDataOnly && response.status === 403) return onlyEntry
  const status = await knownAnswer(response)
  if (status !== undefined) {
    const nodes = nodesOf(url, status)
    // A process that is alone need not know its own address.
    return {
      nodes: nodes.length === 1 ? nodes.map(({ id }) => ({ id, url })) : nodes,
      launcher: undefined,
      token,
    }
  }
  throw new Failure(`${url} is neither a node nor the base port of a cluster`)
}

function nodesOf(sourceUrl: string, answer: unknown): NodeAt[] {
  const nodes = advertisedNodes(sourceUrl, answer as { nodes?: readonly NodeAt[] })
  return nodes.map(({ id, url }) => ({ id, url }))
}

/** A server that does not identify itself within this time is paused, or not part of a cluster. */
const firstAnswerMs = 5_000

/** Undefined if the server does not know the path. */
async function knownAnswer(response: Response): Promise<unknown> {
  if (response.status === 404 || response.status === 405) return undefined
  return answerOf(response, response.url)
}

export interface AdminCall {
  readonly method?: string
  /** Sent as JSON, except that an `ArrayBuffer` is sent unchanged. */
  readonly body?: unknown
  readonly token: string | undefined
  readonly timeoutMs?: number
  /** Replaces the timeout. */
  readonly signal?: AbortSignal
  readonly headers?: Readonly<Record<string, string>>
}

const defaultTimeoutMs = 15_000

/** Rejects as `fetch` does, for callers that have their own error messages. */
export function sendRequest(url: string | URL, call: AdminCall): Promise<Response> {
  const { method = 'GET', body, token, timeoutMs = defaultTimeoutMs } = call
  const isRaw = body === undefined || body instanceof ArrayBuffer
  const headers = new Headers(call.headers)
  if (token !== undefined) headers.set('Authorization', `Bearer ${token}`)
  if (!isRaw) headers.set('Content-Type', 'application/json')
  const signal = call.signal ?? AbortSignal.timeout(timeoutMs)
  return routedFetch(url, { method, headers, body: isRaw ? (body ?? null) : JSON.stringify(body), signal })
}

/** Throws `Failure` if the server does not respond. */
export async function request(url: string, call: AdminCall): Promise<Response> {
  const { timeoutMs = defaultTimeoutMs } = call
  return sendRequest(url, call).catch((error: unknown) => {
    const nameRemedy = "; behind a port forward, pass the certificate's name with --tls-server-name"
    const problem = handshakeProblem(error, '--ca-file', nameRemedy)
    if (problem !== undefined)
      throw new RequestFailure(`${new URL(url).origin}: ${problem}`, { wasNotSent: true })
    const isLate = error instanceof Error && error.name === 'TimeoutError'
    throw new RequestFailure(
      `${url} does not respond${isLate ? ` within ${timeoutMs / 1000} s` : `: ${reasonOf(error)}`}`,
      networkFacts(error),
    )
  })
}

/** Whether `request` failed before it sent anything. */
export function wasNotSent(failure: Failure): boolean {
  return factsOf(failure).wasNotSent === true
}

/** The consequence of a request that got this answer. */
const remedies: Readonly<Record<string, string>> = {
  'urn:synod:problem:unavailable': '; no changes were applied; try again',
  'urn:synod:problem:overloaded': '; no changes were applied; try again later',
  'urn:synod:problem:unauthorized':
    "; pass it to commands in SYNOD_TOKEN, or add --secret-file <file>, with the cluster's secret",
}

/** These come from wrong input on the command line. */
const wrongUsage: readonly unknown[] = ['urn:synod:problem:bad-request', 'urn:synod:problem:unauthorized']

/**
 * The JSON of a successful answer. Throws `Failure` with the message of any other.
 * `earlierEffect` replaces "no changes were applied" if an earlier request of the same command may have had an effect.
 */
export async function answerOf(response: Response, url: string, earlierEffect?: string): Promise<unknown> {
  const body = await bodyOf(response)
  if (response.ok) return body
  const { detail, type, trace, reason } = (typeof body === 'string' ? {} : body) as Readonly<
    Record<string, unknown>
  >
  const code = wrongUsage.includes(type) ? exitCode.usage : exitCode.failed
  if (typeof detail !== 'string') throw new Failure(`${url} returned HTTP ${response.status}`, code)
  const usual = remedies[String(type)] ?? ''
  const remedy = earlierEffect === undefined ? usual : `; ${earlierEffect}`
  // The text of any other error says it all.
  const more =
    response.status >= 500 && typeof trace === 'string'
      ? `\nrequest trace: ${clusterLine('trace', trace)}`
      : ''
  const facts = {
    isOutcomeUnknown: earlierEffect !== undefined || type === 'urn:synod:problem:outcome-unknown',
    isUnauthorized: type === 'urn:synod:problem:unauthorized',
    isForbidden: type === 'urn:synod:problem:forbidden',
    isStateCorrupt: reason === 'stateCorrupt',
  }
  throw new RequestFailure(`${detail}${remedy}${more}`, facts, code)
}

export async function getJson(url: string, token: string | undefined, timeoutMs?: number): Promise<unknown> {
  return answerOf(await request(url, { token, ...(timeoutMs === undefined ? {} : { timeoutMs }) }), url)
}

/** JSON, or text. */
export async function bodyOf(response: Response): Promise<unknown> {
  const text = await response.text()
  return /\bjson\b/.test(response.headers.get('content-type') ?? '') && text !== '' ? JSON.parse(text) : text
}
