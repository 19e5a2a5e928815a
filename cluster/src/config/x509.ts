/** Certificate chains, trust anchors and host names, without the functions of Node.js that crash on some keys. */
import type { X509Certificate } from 'node:crypto'
import { checkServerIdentity, type PeerCertificate, TLSSocket } from 'node:tls'

/** The leaf is first. */
export type Chain = readonly [X509Certificate, ...X509Certificate[]]

/** The object identifier of each extended key usage, as text and in DER. */
const usages = {
  serverAuth: { oid: '1.3.6.1.5.5.7.3.1', der: Buffer.from('06082b06010505070301', 'hex') },
  clientAuth: { oid: '1.3.6.1.5.5.7.3.2', der: Buffer.from('06082b06010505070302', 'hex') },
}

export type Usage = keyof typeof usages
export const nodeUsages: readonly Usage[] = ['serverAuth', 'clientAuth']

/** A certificate without the extension permits every usage. */
export function permits(certificate: X509Certificate, usage: Usage): boolean {
  return certificate.keyUsage?.includes(usages[usage].oid) ?? true
}

export function isSelfSigned(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer && certificate.verify(certificate.publicKey)
}

/** Whether this is an intermediate CA that the bundle lists without its issuer. */
export function isIntermediateAnchor(
  certificate: X509Certificate,
  bundle: readonly X509Certificate[],
): boolean {
  return certificate.ca && bundle.includes(certificate) && !bundle.some(ca => certificate.checkIssued(ca))
}

/**
 * The bundle as the `ca` option of `node:tls`. OpenSSL ends a chain at an intermediate CA only if that has trust
 * settings, as `openssl x509 -addtrust` writes them. A `tls.Server` ignores the option `allowPartialTrustChain`.
 */
export function trustAnchors(bundle: readonly X509Certificate[]): string[] {
  return bundle.map(ca => (isIntermediateAnchor(ca, bundle) ? withTrustSettings(ca) : ca.toString()))
}

export const trustedPemHeader = '-----BEGIN TRUSTED CERTIFICATE-----'

/** Trust settings override the extended key usage, so they list only what it permits. */
function withTrustSettings(certificate: X509Certificate): string {
  const sequence = (content: Buffer): Buffer => Buffer.concat([Buffer.of(0x30, content.length), content])
  const permitted = nodeUsages.filter(usage => permits(certificate, usage)).map(usage => usages[usage].der)
  const der = Buffer.concat([certificate.raw, sequence(sequence(Buffer.concat(permitted)))])
  const lines = der.toString('base64').replace(/.{1,64}/g, '$&\n')
  return `${trustedPemHeader}\n${lines}-----END TRUSTED CERTIFICATE-----\n`
}

/** From the leaf towards its trust anchor. It serves error messages and the expiry; OpenSSL verifies connections. */
export function chainOf(presented: Chain, trusted: readonly X509Certificate[]): Chain {
  let [last] = presented
  const chain: [X509Certificate, ...X509Certificate[]] = [last]
  while (!isSelfSigned(last) && !isIntermediateAnchor(last, trusted)) {
    const issuers = [...trusted, ...presented].filter(
      one => one.ca && !chain.includes(one) && last.checkIssued(one) && last.verify(one.publicKey),
    )
    // A bundle may contain both the expired and the renewed certificate of a CA.
    const issuer = issuers.find(one => validityProblem(one) === undefined) ?? issuers[0]
    if (issuer === undefined) break
    chain.push(issuer)
    last = issuer
  }
  return chain
}

export function validityProblem({ validFromDate, validToDate }: X509Certificate): string | undefined {
  if (validToDate.getTime() < Date.now()) return `expired on ${validToDate.toISOString()}; renew it`
  if (validFromDate.getTime() <= Date.now()) return undefined
  return `is not valid before ${validFromDate.toISOString()}; check the clock`
}

/** The fields of `toLegacyObject()` that identify a server. */
function identityOf({ subject = '', subjectAltName, fingerprint256 }: X509Certificate): PeerCertificate {
  const commonNames = subject.match(/(?<=^CN=| \+ CN=).*?(?=$| \+ )/gm) ?? undefined
  return {
    subject: { CN: commonNames },
    subjectaltname: subjectAltName,
    fingerprint256,
  } as unknown as PeerCertificate
}

/** Whether a client accepts the certificate for this DNS name or IP address. */
export function covers(certificate: X509Certificate, host: string): boolean {
  return checkServerIdentity(host, identityOf(certificate)) === undefined
}

/**
 * To check the host name, a client socket converts the server's whole chain to legacy objects. Node.js 24 ends
 * with a segmentation fault if one of them has a curve without a NIST name, so this replaces the conversion.
 */
export function avoidLegacyCertificates(socket: TLSSocket): TLSSocket {
  return Object.assign(socket, { getPeerCertificate, getPeerX509Certificate })
}

/** In some versions of Node.js, `getPeerX509Certificate` removes the certificate from the socket. */
const peerCertificates = new WeakMap<TLSSocket, X509Certificate>()
const takePeerCertificate = TLSSocket.prototype.getPeerX509Certificate

function getPeerX509Certificate(this: TLSSocket): X509Certificate | undefined {
  const certificate = peerCertificates.get(this) ?? takePeerCertificate.call(this)
  if (certificate !== undefined) peerCertificates.set(this, certificate)
  return certificate
}

function getPeerCertificate(this: TLSSocket): Partial<PeerCertificate> {
  const certificate = this.getPeerX509Certificate()
  return certificate === undefined ? {} : identityOf(certificate)
}
