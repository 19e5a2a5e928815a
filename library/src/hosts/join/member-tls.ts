/** TLS for a member: the `tls` option, the application's own HTTPS server, or both. */

import type { X509Certificate } from 'node:crypto'
import type { Server } from 'node:http'
import type { Agent } from 'node:https'
import { connect, type SecureContextOptions, type TLSSocket, Server as TlsServer } from 'node:tls'
import { checkedCa } from '@synod/cluster/client/options.ts'
import * as is from '@synod/cluster/config/option-rules.ts'
import { parseBundle } from '@synod/cluster/config/tls-client.ts'
import { resolveTls, type TlsSettings, tlsModes } from '@synod/cluster/config/tls-files.ts'
import type { TlsMaterial } from '@synod/cluster/config/tls-material.ts'
import type { OptionRules } from '@synod/cluster/config/unknown-options.ts'
import { type Chain, chainOf, covers, trustAnchors } from '@synod/cluster/config/x509.ts'
import type { NodeTls } from '@synod/cluster/node/http/server.ts'
import { agentOf, expiryOf, TlsCredentials } from '@synod/cluster/node/http/tls-credentials.ts'
import { serveTls } from '@synod/cluster/node/http/tls-server.ts'
import type { Log } from '@synod/cluster/node/logging/log.ts'
import type { TlsStatus } from '@synod/cluster/node/metrics/tls-metrics.ts'
import { errorMessage } from '@synod/runtime/errors'
import { usageError } from '@synod/runtime/protocol'

/** The `tls` option of `join`. The files are PEM or DER, and are reloaded when they change. */
export interface TlsOptions {
  /** This member's certificate, then any intermediate CAs. It needs the member's host, `serverAuth` and `clientAuth`. */
  readonly certFile: string
  /** The unencrypted private key of `certFile`. */
  readonly keyFile: string
  /** The root or issuing CAs of the members' certificates. */
  readonly caFile: string
  /** A separate certificate for clients, which needs only `serverAuth`. A `node:https` server has its own instead. */
  readonly serverCertFile?: string | undefined
  /** The unencrypted private key of `serverCertFile`. */
  readonly serverKeyFile?: string | undefined
  /** To enable TLS on a running cluster, deploy `allow`, then `prefer`, then `require`. Default: `require`. */
  readonly mode?: 'allow' | 'prefer' | 'require' | undefined
}

/** An error about a missing file would otherwise print the key that was passed in place of its path. */
const file = is.secret(is.text('the path of a file', /^(?!.*-----BEGIN)./s))

export const tlsRule = is.secret(
  is.either(
    is.object({
      certFile: is.required(file),
      keyFile: is.required(file),
      caFile: is.required(file),
      serverCertFile: file,
      serverKeyFile: file,
      mode: is.oneOf(...tlsModes),
    } satisfies OptionRules<TlsOptions>),
    is.oneOf(false),
  ),
)

/** Throws a `TypeError` that says what to change. */
export function tlsSettingsOf(
  tls: TlsOptions | false | undefined,
  server: Server | undefined,
): TlsSettings | undefined {
  if (!tls) return undefined
  const { serverCertFile, serverKeyFile, mode = 'require' } = tls
  const hasServerFiles = serverCertFile !== undefined
  if (hasServerFiles !== (serverKeyFile !== undefined))
    throw usageError('tls needs both serverCertFile and serverKeyFile, or neither')
  if (server === undefined) throw usageError('tls requires server')
  if (hasServerFiles && server instanceof TlsServer)
    throw usageError('a node:https server presents its own certificate to clients: remove tls.serverCertFile')
  return resolveTls({ ...tls, mode }, process.cwd())
}

interface MemberTlsOptions {
  readonly material: TlsMaterial | undefined
  readonly server: Server | undefined
  readonly ca: Parameters<typeof checkedCa>[0] | undefined
  readonly host: string
  readonly log: Log
}

/** Node.js keeps the arguments of the last `setSecureContext` call in the server. */
type HttpsServer = TlsServer & Pick<SecureContextOptions, 'cert'>

export class MemberTls implements NodeTls {
  readonly credentials: TlsCredentials | undefined
  readonly agent: Agent | undefined
  readonly #trusted: readonly X509Certificate[]
  readonly #host: string
  readonly #log: Log
  #https: HttpsServer | undefined
  #configured: { readonly cert: HttpsServer['cert']; readonly chains: readonly Chain[] } | undefined
  /** With `pfx` or `SNICallback`, only a connection shows the server's certificate. */
  #observed: X509Certificate | undefined

  constructor({ material, server, ca, host, log }: MemberTlsOptions) {
    this.#trusted = ca === undefined ? [] : checkedCa(ca)
    this.#host = host
    this.#log = log
    this.credentials = material && new TlsCredentials(material, log).watch()
    const trust = ca === undefined ? {} : { ca: trustAnchors(this.#trusted) }
    const httpsAgent =
      server instanceof TlsServer ? agentOf(options => connect({ ...options, ...trust })) : undefined
    this.agent = this.credentials?.agent ?? httpsAgent
  }

  /** Returns the function that detaches from the server. */
  attach(server: Server): () => void {
    this.#https = server instanceof TlsServer ? server : undefined
    const observe = (socket: TLSSocket): void => this.#observe(socket)
    server.on('secureConnection', observe)
    const remove = this.credentials && serveTls(server, this.credentials, { isShared: true })
    return () => {
      server.off('secureConnection', observe)
      remove?.()
    }
  }

  status(): TlsStatus | undefined {
    if (this.#https === undefined) return this.credentials?.status()
    const configured = this.#configuredChains(this.#https).flat()
    const observed = this.#observed === undefined ? [] : chainOf([this.#observed], this.#trusted)
    const own = this.credentials?.certificates ?? []
    const [first, ...others] = [...own, ...configured, ...observed]
    if (first === undefined) return undefined
    const status = this.credentials?.status() ?? {
      mode: 'require' as const,
      lacksMutualTls: true,
      trustedCas: this.#trusted.length,
      plaintextConnections: 0,
    }
    return { ...status, ...expiryOf([first, ...others]), isHttpsServer: true }
  }

  #observe(socket: TLSSocket): void {
    if (this.#https?.cert !== undefined) return
    const certificate = socket.getX509Certificate()
    if (certificate === undefined || this.credentials?.certificates[0].raw.equals(certificate.raw)) return
    // Of several certificates, the one for this member's host matters to its peers.
    if (
      this.#observed === undefined ||
      covers(certificate, this.#host) ||
      !covers(this.#observed, this.#host)
    )
      this.#observed = certificate
  }

  #configuredChains({ cert }: HttpsServer): readonly Chain[] {
    if (cert !== this.#configured?.cert) {
      this.#observed = undefined
      this.#configured = { cert, chains: [] }
      try {
        const chains = [cert ?? []].flat().map(pem => chainOf(parseBundle(pem), this.#trusted))
        this.#configured = { cert, chains }
      } catch (error) {
        this.#log('warn', "cannot read the expiry of the HTTPS server's certificate", {
          problem: errorMessage(error),
        })
      }
    }
    return this.#configured?.chains ?? []
  }
}
