/** Validates TLS files before a process uses them, because established links would hide a mistake. */
import type { X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { errorMessage } from '@synod/runtime/errors'
import { ConfigError } from './config-error.ts'
import {
  parseCertificates,
  parseKey,
  type Reject,
  readTlsFiles,
  rejecter,
  type TlsFiles,
  type TlsSettings,
} from './tls-files.ts'
import { tryHandshake } from './tls-handshake.ts'
import {
  type Chain,
  chainOf,
  covers,
  isIntermediateAnchor,
  isSelfSigned,
  nodeUsages,
  permits,
  trustAnchors,
  type Usage,
  validityProblem,
} from './x509.ts'

/** A certificate with its key and its chain. */
export interface Identity {
  /** PEM text, as `node:tls` takes it. */
  readonly options: { readonly cert: string; readonly key: string; readonly ca: string[] }
  readonly chain: Chain
}

export interface TlsMaterial {
  readonly settings: TlsSettings
  readonly nodeHost: string | undefined
  readonly files: TlsFiles
  /** The chain only has to work for clients. */
  readonly isServerOnly: boolean
  /** From `caFile`. */
  readonly trusted: Chain
  /** From `certFile`. */
  readonly node: Identity
  /** From `serverCertFile`. */
  readonly server: Identity | undefined
}

type Source = Omit<TlsMaterial, 'node' | 'server'>

const keySettings = { certFile: 'keyFile', serverCertFile: 'serverKeyFile' } as const
type CertSetting = keyof typeof keySettings

/**
 * Rejects with `ConfigError`. With `nodeHost`, `certFile` must also be one that the node's peers accept: valid for that
 * host, for servers and clients, and issued by a CA in the bundle.
 */
export async function loadTls(
  settings: TlsSettings,
  nodeHost?: string,
  read?: TlsFiles,
  isServerOnly = false,
): Promise<TlsMaterial> {
  const files = read ?? (await readTlsFiles(settings))
  const trusted = parseCertificates(files.caFile, rejecter(settings, 'caFile'))
  const source = { settings, nodeHost, files, trusted, isServerOnly }
  const parse = (name: CertSetting): Identity => {
    try {
      return parseIdentity(source, name)
    } catch (error) {
      if (error instanceof ConfigError) throw error
      return rejecter(settings, name)(`OpenSSL rejects the certificate: ${errorMessage(error)}`)
    }
  }
  const node = parse('certFile')
  const server = settings.serverCertFile === undefined ? undefined : parse('serverCertFile')
  await checkHandshake(source, 'certFile', node)
  if (server !== undefined) await checkHandshake(source, 'serverCertFile', server)
  return { ...source, node, server }
}

/** For the start of a node. Without mutual TLS, a chain that only its peers would reject is a warning. */
export async function loadNodeTls(
  settings: TlsSettings,
  nodeHost: string | undefined,
  hasPeers: boolean,
  warn: (problem: string) => void,
): Promise<TlsMaterial> {
  try {
    return await loadTls(settings, nodeHost)
  } catch (error) {
    if (hasPeers && settings.mode !== 'allow') throw error
    const material = await loadTls(settings, nodeHost, undefined, true)
    warn(errorMessage(error))
    return material
  }
}

/** As `loadTls`. The CAs of clients are unknown, but the previous chain shows which intermediate CA they need. */
export async function reloadTls(previous: TlsMaterial, files: TlsFiles): Promise<TlsMaterial> {
  const { settings, nodeHost, isServerOnly } = previous
  // Once a chain works for peers, all later ones must.
  const next = await loadTls(settings, nodeHost, files).catch((error: unknown) => {
    if (!isServerOnly) throw error
    return loadTls(settings, nodeHost, files, true)
  })
  for (const [role, name] of [
    ['node', 'certFile'],
    ['server', 'serverCertFile'],
  ] as const) {
    const [leaf, issuer] = next[role]?.chain ?? []
    if (leaf === undefined || issuer !== undefined) continue
    const missing = previous[role]?.chain.find(ca => leaf.checkIssued(ca) && !isSelfSigned(ca))
    if (missing === undefined) continue
    rejecter(
      next.settings,
      name,
    )(`the intermediate CA ${quoted(missing.subject)} is missing; add it after the certificate`)
  }
  return next
}

/** The certificate for a client, which sends no server name if it connects to an IP address. */
export function identityFor(
  { node, server }: TlsMaterial,
  serverName: string | undefined,
  localAddress = '',
): Identity {
  if (server === undefined) return node
  const host = serverName ?? localAddress.replace(/^::ffff:/, '')
  const covering = [server, node].find(({ chain }) => covers(chain[0], host))
  // Behind NAT, the client has used another IP address than the local one.
  const mayFit = serverName !== undefined || server.chain[0].subjectAltName?.includes('IP Address:')
  return covering ?? (mayFit ? server : node)
}

function parseIdentity(
  { settings, nodeHost, files, trusted, isServerOnly }: Source,
  name: CertSetting,
): Identity {
  const reject: Reject = rejecter(settings, name)
  const keySetting = keySettings[name]
  const presented = parseCertificates(files[name], reject)
  const key = parseKey(files[keySetting], rejecter(settings, keySetting))
  const [leaf] = presented
  if (!leaf.checkPrivateKey(key)) {
    reject(
      presented.some(certificate => certificate.checkPrivateKey(key))
        ? 'the chain is in the wrong order; put the server certificate first, then its issuers'
        : `the certificate does not match the private key in ${settings[keySetting]}`,
    )
  }
  const chain = chainOf(presented, trusted)
  const top = chain.at(-1) ?? leaf
  const isForPeers = name === 'certFile' && nodeHost !== undefined
  // The handshake decides. These checks come first because they can name the certificate and the remedy.
  for (const certificate of chain) {
    const isExempt = isServerOnly && certificate !== leaf
    const problem =
      validityProblem(certificate) ??
      (isExempt ? undefined : curveProblem(certificate)) ??
      usageProblem(certificate, isForPeers && !isExempt ? nodeUsages : ['serverAuth'])
    if (problem === undefined) continue
    reject(
      `${certificate === leaf ? 'the certificate' : `its CA certificate ${quoted(certificate.subject)}`} ${problem}`,
    )
  }
  if (isForPeers && !isAnchor(top, trusted)) {
    reject(
      `the certificate is not signed by a trusted CA: the issuer ${quoted(top.issuer)} is not in ${settings.caFile}; add the root or issuing CA to that file, and intermediate CAs after the certificate`,
    )
  }
  if (isForPeers && !covers(leaf, nodeHost)) {
    reject(
      `the certificate is not valid for this node's host name ${nodeHost}; its subject alternative names are: ${leaf.subjectAltName ?? 'none'}`,
    )
  }
  const options = {
    cert: presented.join(''),
    key: key.export({ type: 'pkcs8', format: 'pem' }).toString(),
    ca: trustAnchors(trusted),
  }
  // Throws if OpenSSL cannot use them, for example because the key is too short.
  createSecureContext(options)
  return { options, chain }
}

async function checkHandshake(
  { settings, nodeHost, isServerOnly }: Source,
  name: CertSetting,
  { options, chain }: Identity,
): Promise<void> {
  const reject: Reject = rejecter(settings, name)
  const isForPeers = name === 'certFile' && nodeHost !== undefined
  const client = isForPeers ? options : { ca: String(chain.at(-1)), allowPartialTrustChain: true }
  const problem = await tryHandshake({ ...options, requestCert: isForPeers && !isServerOnly }, client)
  if (problem !== undefined) {
    reject(`it fails a test handshake ${problem}; check the keys, key usages and constraints in its chain`)
  }
}

const quoted = (name = ''): string => JSON.stringify(name.replaceAll('\n', ', '))

function isAnchor(top: X509Certificate, trusted: Chain): boolean {
  return isSelfSigned(top)
    ? trusted.some(({ raw }) => raw.equals(top.raw))
    : isIntermediateAnchor(top, trusted)
}

/** OpenSSL's names of the curves in FIPS 186-4. */
const nistCurve = /^(prime256v1|secp(224|384|521)r1|sect(233|283|409|571)[kr]1)$/

/** A CA with another curve passes the handshake, but crashes other programs that use Node.js. */
function curveProblem({ publicKey }: X509Certificate): string | undefined {
  const curve = publicKey.asymmetricKeyDetails?.namedCurve
  if (curve === undefined || nistCurve.test(curve)) return undefined
  return `uses the unsupported curve ${curve}; use P-256, P-384, P-521, Ed25519 or RSA`
}

function usageProblem(certificate: X509Certificate, required: readonly Usage[]): string | undefined {
  const missing = required.find(usage => !permits(certificate, usage))
  if (missing === undefined) return undefined
  const remedy =
    missing === 'clientAuth'
      ? 'a node needs serverAuth and clientAuth; a certificate only for clients belongs in tls.serverCertFile'
      : 'reissue it with that usage'
  return `lacks the extended key usage ${missing}; ${remedy}`
}
