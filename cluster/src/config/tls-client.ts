/** TLS for clients of a cluster: the trusted CAs, the scheme of advertised addresses, and handshake errors. */
import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import tls from 'node:tls'
import { describeTlsError, isUntrustedCertificate } from '@synod/runtime/tls-errors'
import { ConfigError } from './config-error.ts'
import { parseCertificates } from './tls-files.ts'
import { avoidLegacyCertificates, type Chain, trustAnchors, trustedPemHeader } from './x509.ts'

let defaultCas: readonly string[] | undefined
let currentCaFile: string | undefined

/** The file last passed to `trustCaFile`. */
export function trustedCaFile(): string | undefined {
  return currentCaFile
}

/**
 * Makes all new connections of this process trust the CAs in `file` besides the default ones, replacing the previous
 * file. For Synod's own programs only, never for the library. Throws a `ConfigError` that begins with `setting`.
 */
export function trustCaFile(file: string | undefined, setting = '--ca-file'): void {
  // `fetch` gives no access to its sockets.
  avoidLegacyCertificates(tls.TLSSocket.prototype)
  if (file === undefined && currentCaFile === undefined) return
  const path = file && resolve(file)
  addToDefaultCas(path === undefined ? [] : trustAnchors(readCaFile(path, setting)))
  currentCaFile = path
}

const { createSecureContext } = tls

function addToDefaultCas(anchors: readonly string[]): void {
  // Node.js before 22.19 and 24.5 lacks this function, and it does not take certificates with trust settings.
  const hasSetter = typeof tls.setDefaultCACertificates === 'function'
  const perContext = anchors.filter(pem => !hasSetter || pem.startsWith(trustedPemHeader))
  defaultCas ??= tls.getCACertificates()
  if (hasSetter)
    tls.setDefaultCACertificates([...defaultCas, ...anchors.filter(pem => !perContext.includes(pem))])
  tls.createSecureContext = options => {
    const created = createSecureContext(options)
    if (options?.ca === undefined) for (const pem of perContext) created.context.addCACert(pem)
    return created
  }
}

function readCaFile(path: string, setting: string): Chain {
  try {
    return parseBundle(readFileSync(path))
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    throw new ConfigError([`${setting}: ${path}: ${code === 'ENOENT' ? 'there is no such file' : message}`])
  }
}

/** Throws on invalid certificates, which Node.js would silently ignore. */
export function parseBundle(content: string | Uint8Array): Chain {
  return parseCertificates(Buffer.from(content), problem => {
    throw new Error(problem)
  })
}

/**
 * The nodes in a response from `sourceUrl`, without a downgrade to plaintext: a node serves TLS on its one port
 * before it advertises it. Only a plaintext cluster behind a TLS proxy keeps its addresses.
 */
export function advertisedNodes<Node extends { readonly url: string }>(
  sourceUrl: string,
  response: { readonly nodes?: readonly Node[]; readonly tls?: unknown },
): readonly Node[] {
  const { nodes = [] } = response
  const usesTls =
    currentCaFile !== undefined || Boolean(response.tls) || nodes.some(({ url }) => isHttps(url))
  if (!isHttps(sourceUrl) || !usesTls) return nodes
  return nodes.map(node => ({ ...node, url: node.url.replace(/^http:/, 'https:') }))
}

function isHttps(url: string): boolean {
  return url.startsWith('https:')
}

/** Explains an error of a socket or of `fetch` if it is a failed handshake, in which case no request was sent. */
export function handshakeProblem(
  error: unknown,
  caOption = '--ca-file',
  nameRemedy = '',
): string | undefined {
  if (!(error instanceof Error)) return undefined
  const cause = describeTlsError(error)
  if (cause === undefined) return handshakeProblem(error.cause, caOption, nameRemedy)
  const { code = '' } = error as NodeJS.ErrnoException
  const remedy = isUntrustedCertificate(code) ? `; pass the cluster's CA with ${caOption}` : ''
  return `TLS handshake failed: ${cause}${code === 'ERR_TLS_CERT_ALTNAME_INVALID' ? nameRemedy : remedy}`
}
