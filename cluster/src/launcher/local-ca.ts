/**
 * The certificates of `start --tls`, in the `tls` folder of the data. The nodes and the dashboard have the
 * same host names and run as the same user, so they share one certificate.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { existsSync, mkdirSync, readFileSync } from 'node:fs'
import { isIP } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { dirname, join } from 'node:path'
import { getCACertificates } from 'node:tls'
import type { ClusterConfig } from '../config/config.ts'
import { trustCaFile } from '../config/tls-client.ts'
import { rejecter, type TlsSettings } from '../config/tls-files.ts'
import { tryHandshake } from '../config/tls-handshake.ts'
import { identityFor, loadNodeTls } from '../config/tls-material.ts'
import { writeDurably } from '../process/durable-file.ts'
import { Failure } from '../process/failure.ts'
import type { Credentials } from './certificates.ts'

export const tlsFolder = 'tls'
const checkIntervalMs = 3_600_000
const renewBeforeMs = 90 * 86_400_000

interface Files {
  readonly certFile: string
  readonly keyFile: string
}

function filesOf(data: string, name: 'ca' | 'node'): Files {
  return { certFile: join(data, tlsFolder, `${name}.crt`), keyFile: join(data, tlsFolder, `${name}.key`) }
}

/** The settings of the cluster's processes. `tls: true` stands for the files of the local CA. */
export function processTls({ tls, data }: Pick<ClusterConfig, 'tls' | 'data'>): TlsSettings | undefined {
  return tls === true
    ? { ...filesOf(data, 'node'), caFile: filesOf(data, 'ca').certFile, mode: 'require' }
    : tls
}

/** For `node.yaml`. Local paths are relative, so they are recognized after the data folder has moved. */
export function nodeTls(tls: ClusterConfig['tls']): TlsSettings | undefined {
  return processTls({ tls, data: '..' })
}

/** The names under which clients reach a server that listens on `host`. */
export function certificateHosts(host: string, aliases: readonly string[]): string[] {
  const isWildcard = host === '0.0.0.0' || host === '::'
  const interfaces = isWildcard ? Object.values(networkInterfaces()).flatMap(list => list ?? []) : []
  const own = [isWildcard ? hostname() : host, ...interfaces.map(({ address }) => address)]
  return [...new Set(['localhost', '127.0.0.1', '::1', ...own, ...aliases])]
}

/** Creates or renews the CA and the certificate. Throws `Failure` for unusable files, because clients have copies of the CA. */
export async function ensureCertificates(data: string, hosts: readonly string[]): Promise<void> {
  const [caFiles, nodeFiles] = [filesOf(data, 'ca'), filesOf(data, 'node')]
  let ca = read(caFiles)
  if (ca === undefined || needsRenewal(ca)) {
    const { createCa } = await import('./certificates.ts')
    ca = await createCa({}, ca)
    write(caFiles, ca)
  }
  const node = read(nodeFiles)
  if (node !== undefined && !needsRenewal(node) && isIssuedFor(node, ca, hosts)) return
  const { issueCertificate } = await import('./certificates.ts')
  // The key is kept, so that neither a reload nor a crash can see a mismatched pair.
  write(nodeFiles, await issueCertificate(ca, hosts, {}, node?.key))
}

/** The launcher and its dashboard are clients of the nodes, so they must trust the certificate for `host`. */
export async function checkCertificates(
  settings: TlsSettings,
  host: string,
  hasPeers: boolean,
): Promise<void> {
  // Each node logs the warning.
  const material = await loadNodeTls(settings, host, hasPeers, () => undefined)
  const identity = identityFor(material, host)
  if (identity === material.node) return
  const problem = await tryHandshake(identity.options, {
    ca: [...getCACertificates(), ...identity.options.ca],
  })
  if (problem === undefined) return
  rejecter(
    settings,
    'serverCertFile',
  )(
    `the launcher connects to ${host}, and does not trust it ${problem}; set NODE_EXTRA_CA_CERTS to the file of its root CA`,
  )
}

/** Checks every hour until the returned function is called. The processes reload the files themselves. */
export function scheduleRenewal(data: string, hosts: readonly string[]): () => void {
  const timer = setInterval(() => {
    ensureCertificates(data, hosts)
      .then(() => trustCaFile(filesOf(data, 'ca').certFile, 'tls.caFile'))
      .catch((error: Error) => process.stderr.write(`cannot renew the TLS certificate: ${error.message}\n`))
  }, checkIntervalMs)
  return () => clearInterval(timer)
}

function needsRenewal({ cert }: Credentials): boolean {
  const { validFromDate, validToDate } = new X509Certificate(cert)
  return Date.now() < validFromDate.getTime() || Date.now() > validToDate.getTime() - renewBeforeMs
}

function isIssuedFor({ cert }: Credentials, ca: Credentials, hosts: readonly string[]): boolean {
  const parsed = new X509Certificate(cert)
  return (
    parsed.verify(new X509Certificate(ca.cert).publicKey) &&
    hosts.every(host => (isIP(host) ? parsed.checkIP(host) : parsed.checkHost(host)) !== undefined)
  )
}

function read({ certFile, keyFile }: Files): Credentials | undefined {
  if (!existsSync(certFile)) return undefined
  try {
    const [cert, key] = [readFileSync(certFile, 'utf8'), readFileSync(keyFile, 'utf8')]
    if (!new X509Certificate(cert).checkPrivateKey(createPrivateKey(key)))
      throw new Error('they do not match')
    return { cert, key }
  } catch (error) {
    throw new Failure(
      `cannot use ${certFile} with ${keyFile} (${(error as Error).message}); restore them, or delete both to create new ones`,
    )
  }
}

/** The certificate is written last, so an interrupted creation starts over. */
function write({ certFile, keyFile }: Files, { cert, key }: Credentials): void {
  mkdirSync(dirname(keyFile), { recursive: true, mode: 0o700 })
  writeDurably(keyFile, key)
  writeDurably(certFile, cert)
}
