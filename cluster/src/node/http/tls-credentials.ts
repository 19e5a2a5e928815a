/** The certificate, key and CAs that a process currently uses, reloaded when their files change. */
import type { X509Certificate } from 'node:crypto'
import { Agent } from 'node:https'
import type { Duplex } from 'node:stream'
import {
  type ConnectionOptions,
  connect,
  createSecureContext,
  type SecureContext,
  type TLSSocket,
} from 'node:tls'
import { isDeepStrictEqual } from 'node:util'
import type { Log } from '@synod/runtime/host'
import { readTlsFiles, type TlsFiles, type TlsSettings } from '../../config/tls-files.ts'
import { reloadTls, type TlsMaterial } from '../../config/tls-material.ts'
import { avoidLegacyCertificates, type Chain } from '../../config/x509.ts'
import type { TlsStatus } from '../metrics/tls-metrics.ts'

const pollIntervalMs = 1_000
/** Rejected files are checked again, because a certificate may not have been valid yet. */
const maxPollsBetweenChecks = 32
const maxExpiryWarningMs = 14 * 86_400_000
/** Of the validity period, so that a short-lived certificate is not always about to expire. */
const expiryWarningFraction = 0.2

/** A node offers this with ALPN to get the other node's `certFile`. It grants nothing, and is never selected. */
export const peerProtocol = 'synod-peer'

export class TlsCredentials {
  readonly settings: TlsSettings
  /** For mutual TLS with other nodes. Undefined in the mode `allow`. It has no fallback, which an attacker could force. */
  readonly agent: Agent | undefined
  readonly #log: Log
  readonly #peerSockets = new Set<Duplex>()
  readonly #plaintextSockets = new WeakSet<Duplex>()
  #material: TlsMaterial
  #context: SecureContext
  #lastRead: TlsFiles | string
  #stablePolls = 0
  #reloadError: string | undefined
  #plaintextConnections = 0
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(material: TlsMaterial, log: Log) {
    this.settings = material.settings
    this.#log = (...entry) => this.#isStopped || log(...entry)
    this.#material = material
    this.#context = createSecureContext(material.node.options)
    this.#lastRead = material.files
    this.agent = this.settings.mode === 'allow' ? undefined : agentOf(options => this.#connect(options))
  }

  get material(): TlsMaterial {
    return this.#material
  }

  /** The chains of both certificates. */
  get certificates(): Chain {
    return [...this.#material.node.chain, ...(this.#material.server?.chain ?? [])]
  }

  #connect(options: ConnectionOptions): TLSSocket {
    const socket = connect({
      ...options,
      secureContext: this.#context,
      ALPNProtocols: ['http/1.1', peerProtocol],
      // Explicit, so that NODE_TLS_REJECT_UNAUTHORIZED cannot disable the verification.
      rejectUnauthorized: true,
    })
    this.trackPeer(socket)
    return socket
  }

  /** Polls until `stop`. File watchers miss swapped symbolic links and network volumes. */
  watch(): this {
    if (this.#isStopped) return this
    this.#timer = setTimeout(() => void this.poll().then(() => this.watch()), pollIntervalMs).unref()
    return this
  }

  stop(): void {
    this.#isStopped = true
    clearTimeout(this.#timer)
  }

  /** Acts only on what two consecutive polls have read, because the files are not written at the same instant. */
  async poll(): Promise<void> {
    const read = await readTlsFiles(this.settings).catch((error: Error) => error.message)
    const isStable = isDeepStrictEqual(read, this.#lastRead)
    this.#lastRead = read
    this.#stablePolls = isStable ? this.#stablePolls + 1 : 0
    const isDue =
      Number.isInteger(Math.log2(this.#stablePolls)) || this.#stablePolls % maxPollsBetweenChecks === 0
    if (!isStable || !isDue) return
    const problem = typeof read === 'string' ? read : await this.#reload(read)
    if (problem !== undefined && problem !== this.#reloadError) {
      this.#log('error', 'TLS reload failed; the previous certificates remain in use', { problem })
    }
    this.#reloadError = problem
  }

  /** Returns the reason if the files are rejected. */
  async #reload(files: TlsFiles): Promise<string | undefined> {
    const previous = this.#material
    if (isDeepStrictEqual(files, previous.files)) return undefined
    try {
      this.#material = await reloadTls(previous, files)
    } catch (error) {
      return (error as Error).message
    }
    const { node, nodeHost, trusted } = this.#material
    this.#context = createSecureContext(node.options)
    const { serialNumber, expiresAtMs, trustedCas } = this.status()
    const expires = new Date(expiresAtMs).toISOString()
    this.#log('info', 'TLS certificates reloaded', { serialNumber, expires, trustedCas })
    if (nodeHost !== undefined && !node.chain.some(one => previous.trusted.some(ca => one.checkIssued(ca)))) {
      this.#log(
        'warn',
        'the TLS certificate and its CA changed together; peers reject it until they trust that CA',
        {},
      )
    }
    if (previous.trusted.some(ca => !trusted.some(({ raw }) => raw.equals(ca.raw)))) {
      for (const socket of this.#peerSockets) socket.destroy()
    }
    return undefined
  }

  /** The connection is closed when a CA is removed from the bundle, so that the peer is verified again. */
  trackPeer(socket: Duplex): Duplex {
    if (socket.destroyed || this.#peerSockets.has(socket)) return socket
    this.#peerSockets.add(socket)
    return socket.once('close', () => this.#peerSockets.delete(socket))
  }

  /** Counts the connection once, and returns whether the mode permits it. */
  admitPlaintext(socket: Duplex): boolean {
    if (!this.#plaintextSockets.has(socket)) this.#plaintextConnections++
    this.#plaintextSockets.add(socket)
    return this.settings.mode !== 'require'
  }

  status(): TlsStatus {
    return {
      mode: this.settings.mode,
      ...expiryOf(this.certificates),
      trustedCas: this.#material.trusted.length,
      plaintextConnections: this.#plaintextConnections,
      ...(this.#reloadError !== undefined && { reloadError: this.#reloadError }),
    }
  }
}

/** An agent for connections to other nodes. It resumes no sessions, so each connection is verified. */
export function agentOf(open: (options: ConnectionOptions) => TLSSocket): Agent {
  const createConnection = (options: ConnectionOptions): Duplex => avoidLegacyCertificates(open(options))
  return Object.assign(new Agent(), { createConnection })
}

/** A chain expires with its earliest certificate. */
export function expiryOf(
  certificates: Chain,
): Pick<TlsStatus, 'serialNumber' | 'expiresAtMs' | 'isExpiring'> {
  return {
    serialNumber: certificates[0].serialNumber,
    expiresAtMs: Math.min(...certificates.map(({ validToDate }) => validToDate.getTime())),
    isExpiring: certificates.some(isExpiring),
  }
}

function isExpiring({ validFromDate, validToDate }: X509Certificate): boolean {
  const lifetimeMs = validToDate.getTime() - validFromDate.getTime()
  return validToDate.getTime() - Date.now() < Math.min(maxExpiryWarningMs, lifetimeMs * expiryWarningFraction)
}
