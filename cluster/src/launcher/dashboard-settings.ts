import type { TlsSettings } from '../config/tls-files.ts'

/** What the process of the dashboard is given: a JSON file, whose path is its only argument. */
export interface DashboardSettings {
  readonly listen: { readonly host: string; readonly port: number }
  /** The certificate that the dashboard serves on both its ports. */
  readonly tls?: TlsSettings | undefined
  /** The CA of the nodes' certificates. */
  readonly caFile?: string | undefined
  /** Another port that takes traces. */
  readonly otlpPort?: number | undefined
  /** The largest request with traces, in MiB. */
  readonly otlpBodyMiB?: number | undefined
  /** A folder of its own. */
  readonly data: string
  /** The URL of the launcher's API. Undefined for nodes that have no common launcher. */
  readonly launcher: string | undefined
  /** One is enough, as every node knows the others. */
  readonly nodes: readonly { readonly id: string; readonly url: string }[]
  /** The nodes' deadline for a request, which bounds the requests that are forwarded to them. */
  readonly deadlineMs?: number | undefined
  /** A saved recording to show instead of running nodes. */
  readonly recording?: string | undefined
  /** The cluster's secret, from which the admin token is derived. */
  readonly secretFile: string
  /** The nodes get the token that they publish on this machine (ND12). `secretFile` then protects only the dashboard. */
  readonly usesLocalTokens?: boolean | undefined
  readonly acceptedSecretFile?: string | undefined
  /** The file with the access token. */
  readonly tokenFile: string | undefined
  /** The demo shop needs a token too. */
  readonly requireToken?: boolean | undefined
  /** Names by which others may call, besides addresses and `localhost`. */
  readonly hosts?: readonly string[] | undefined
  /** Where traces are sent, too: the URL of another store. Undefined: as `OTEL_EXPORTER_OTLP_ENDPOINT` says. */
  readonly otlp?: string | undefined
  /** The address of a Jaeger UI that has the traces, too. */
  readonly jaeger?: string | undefined
}
