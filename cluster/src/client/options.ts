/** The options of `connect`, and clear refusals of invalid ones. */

import type { X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { usageError } from '@synod/runtime/protocol'
import * as is from '../config/option-rules.ts'
import { findVariable } from '../config/path.ts'
import { parseBundle } from '../config/tls-client.ts'
import { parseCertificates, parseKey } from '../config/tls-files.ts'
import { checkOptions, type OptionRules } from '../config/unknown-options.ts'
import { trustAnchors } from '../config/x509.ts'

/** The options of `connect`. */
export interface ConnectOptions {
  /** The timeout of a call, or of a transaction with all its attempts. Default: 10,000; maximum: 600,000. */
  readonly deadlineMs?: number
  /** The index of the URL to use while the leader is unknown. Default: a random one. */
  readonly startAt?: number
  /** The API token, which every node requires. A local cluster has one in the file `operator-token` of its data folder. */
  readonly token?: string | undefined
  /** The CA certificates to trust for `https:` URLs, in PEM format. Default: the CAs that Node.js trusts. */
  readonly ca?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined
  /** A client certificate, then any intermediate CAs, for a server or proxy that requires mutual TLS. PEM format. */
  readonly cert?: string | Uint8Array | undefined
  /** The unencrypted private key of `cert`. */
  readonly key?: string | Uint8Array | undefined
}

/** The longest deadline that a node accepts. */
const maxDeadlineMs = 600_000

const pem = is.secret(
  is.rule(
    'PEM text, as a string or a Buffer',
    value => typeof value === 'string' || ArrayBuffer.isView(value),
  ),
)

export const connectRules: OptionRules<ConnectOptions> = {
  deadlineMs: is.milliseconds(1, maxDeadlineMs),
  startAt: { ...is.integer(0), expected: 'the index of one of the URLs, from 0' },
  token: is.secret(is.text('a string of printable ASCII characters, without a newline', /^[\x20-\x7e]*$/)),
  ca: is.either(pem, is.arrayOf(pem, 'an array of them')),
  cert: pem,
  key: pem,
}

export function checkedOptions(
  urls: readonly string[],
  options: ConnectOptions,
): { readonly deadlineMs: number; readonly startAt: number; readonly token: string } {
  checkOptions('connect', options, connectRules)
  const { deadlineMs = 10_000, startAt = Math.floor(Math.random() * urls.length), token = '' } = options
  return { deadlineMs, startAt, token }
}

/** PEM text, as `node:tls` takes it. */
export interface ClientTls {
  readonly ca?: string[]
  readonly cert?: string
  readonly key?: string
}

const tlsOptionNames = ['ca', 'cert', 'key'] as const
type TlsOptionName = (typeof tlsOptionNames)[number]

export function checkedTls(urls: readonly string[], options: Pick<ConnectOptions, TlsOptionName>): ClientTls {
  const given = tlsOptionNames.find(name => options[name] !== undefined)
  if (given !== undefined && !urls.some(url => /^(http|ws)s:/.test(new URL(url).protocol)))
    throw usageError(
      `${given} requires https:// URLs: with http://, the token and data would be sent in plaintext`,
    )
  const { ca, cert, key } = options
  const trust = ca === undefined ? {} : { ca: trustAnchors(checkedCa(ca)) }
  if (cert === undefined && key === undefined) return trust
  if (!cert || !key) throw usageError('a client certificate needs both cert and key')
  const invalid =
    (name: string, file: string) =>
    (problem: string): never => {
      throw usageError(`${name} is invalid (${problem}): use ${name}: readFileSync('${file}')`)
    }
  const chain = parseCertificates(Buffer.from(cert), invalid('cert', 'client.crt'))
  const privateKey = parseKey(Buffer.from(key), invalid('key', 'client.key'))
  if (!chain[0].checkPrivateKey(privateKey))
    throw usageError('key does not match the first certificate in cert')
  const identity = {
    cert: chain.join(''),
    key: privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
  }
  try {
    createSecureContext(identity)
  } catch (error) {
    throw usageError(`OpenSSL rejects cert: ${(error as Error).message}`)
  }
  return { ...trust, ...identity }
}

export function checkedCa(ca: NonNullable<ConnectOptions['ca']>): X509Certificate[] {
  try {
    return [ca].flat().flatMap(parseBundle)
  } catch (error) {
    throw usageError(`ca is invalid (${(error as Error).message}): use ca: readFileSync('ca.crt')`)
  }
}

/** Throws a `TypeError` that names the URL. */
export function checkUrls(urls: unknown): asserts urls is readonly string[] {
  if (!Array.isArray(urls))
    throw usageError("connect takes an array of URLs: connect(['http://127.0.0.1:8001'])")
  if (urls.length === 0) throw usageError('connect needs the URL of at least one node')
  for (const url of urls) {
    const variable = findVariable('.', String(url))
    if (variable !== undefined) throw usageError(`the URL of a node ${variable.problem}`)
    if (/^(http|ws)s?:$/.test(URL.parse(url)?.protocol ?? '')) continue
    throw usageError(`${JSON.stringify(url)} is not the URL of a node: use the form http://127.0.0.1:8001`)
  }
}
