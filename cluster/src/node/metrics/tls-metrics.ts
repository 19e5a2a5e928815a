/** The TLS state of a process, for `synod status` and Prometheus. */
import { counter, gauge, type Metric } from './metric.ts'

export interface TlsStatus {
  readonly mode: 'allow' | 'prefer' | 'require'
  /** For a member on a `node:https` server without the `tls` option. */
  readonly lacksMutualTls?: boolean
  /** Whether the member runs on an application's `node:https` server. */
  readonly isHttpsServer?: boolean
  readonly serialNumber: string
  /** The earliest expiry in the chains of all certificates. */
  readonly expiresAtMs: number
  readonly isExpiring: boolean
  /** The number of certificates in the CA bundle. */
  readonly trustedCas: number
  /** Since the start, whether accepted or rejected. */
  readonly plaintextConnections: number
  /** Why the files on disk are not in use. */
  readonly reloadError?: string
}

export function tlsMetrics(status: TlsStatus | undefined): readonly Metric[] {
  const { expiresAtMs = 0, isExpiring = false, plaintextConnections = 0, reloadError } = status ?? {}
  return [
    gauge(
      'synod_tls_certificate_expiry_timestamp_seconds',
      'Unix time of the earliest expiry in any chain; 0 without TLS',
      expiresAtMs / 1_000,
    ),
    gauge(
      'synod_tls_certificate_expiring',
      '1 if the certificate expires soon or has expired',
      Number(isExpiring),
    ),
    gauge(
      'synod_tls_reload_failing',
      '1 while the TLS files on disk are rejected',
      Number(reloadError !== undefined),
    ),
    counter(
      'synod_tls_plaintext_connections_total',
      'Plaintext connections to a port with TLS',
      plaintextConnections,
    ),
  ]
}
