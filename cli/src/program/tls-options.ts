/** The options with which `start` and `dashboard` take certificate files. */
import { resolve } from 'node:path'
import { ConfigError } from '@synod/cluster/config/config-error.ts'
import type { TlsSettings } from '@synod/cluster/config/tls-files.ts'
import { type Command, Option } from 'commander'

export interface TlsOptions {
  readonly certFile?: string
  readonly keyFile?: string
  readonly caFile?: string
  readonly tlsMode?: TlsSettings['mode']
}

export function tlsOptions(command: Command): Command {
  const modeHelp = 'with --cert-file: allow and prefer also accept plaintext (default: require)'
  return command
    .option('--cert-file <file>', 'serve TLS with this certificate (PEM)')
    .option('--key-file <file>', 'private key of --cert-file')
    .option('--ca-file <file>', "CA certificate that signed the nodes' certificates")
    .addOption(new Option('--tls-mode <mode>', modeHelp).choices(['allow', 'prefer', 'require']))
}

/** Undefined without any of the options. Throws `ConfigError` if they are incomplete. */
export function tlsSettingsOf({ certFile, keyFile, caFile, tlsMode }: TlsOptions): TlsSettings | undefined {
  if ((certFile ?? keyFile ?? caFile ?? tlsMode) === undefined) return undefined
  if (certFile === undefined || keyFile === undefined || caFile === undefined) {
    throw new ConfigError([
      'to serve TLS with your own certificate, pass --cert-file, --key-file and --ca-file',
    ])
  }
  return {
    certFile: resolve(certFile),
    keyFile: resolve(keyFile),
    caFile: resolve(caFile),
    mode: tlsMode ?? 'require',
  }
}
