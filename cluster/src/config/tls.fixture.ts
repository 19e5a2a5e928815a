import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import type { TlsSettings } from './tls-files.ts'

export type Contents = Partial<Record<'cert' | 'key' | 'ca' | 'serverCert' | 'serverKey', string | Buffer>>

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-tls-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

export function writeTlsFiles(contents: Contents, folder = temporaryFolder()): TlsSettings {
  mkdirSync(folder, { recursive: true })
  for (const [name, data] of Object.entries(contents)) writeFileSync(join(folder, name), data)
  return {
    certFile: join(folder, 'cert'),
    keyFile: join(folder, 'key'),
    caFile: join(folder, 'ca'),
    ...(contents.serverCert && {
      serverCertFile: join(folder, 'serverCert'),
      serverKeyFile: join(folder, 'serverKey'),
    }),
    mode: 'require',
  }
}

export const inDays = (days: number): Date => new Date(Date.now() + days * 86_400_000)

interface Issued {
  readonly cert: string
  readonly key: string
}

interface Profile {
  /** Default: the certificate is self-signed. */
  readonly issuer?: Issued
  /** A curve, or `ed25519`. */
  readonly curve?: string
  readonly days?: number
  /** The subject alternative names. Without them, the certificate is a CA. */
  readonly names?: string
  readonly extension?: string | undefined
}

/** For certificates that the local CA does not issue. */
export function openssl(
  name: string,
  { issuer, curve = 'P-256', days = 30, names, extension }: Profile = {},
): Issued {
  const cwd = temporaryFolder()
  if (issuer) writeFileSync(join(cwd, 'issuer'), issuer.cert + issuer.key)
  const command = [
    `req -x509 -nodes -subj /CN=${name} -days ${days} -keyout key -out cert`,
    curve === 'ed25519' ? '-newkey ed25519' : `-newkey ec -pkeyopt ec_paramgen_curve:${curve}`,
    issuer && '-CA issuer',
    names && `-addext basicConstraints=CA:FALSE -addext subjectAltName=${names}`,
    extension && `-addext ${extension}`,
  ]
  execFileSync('openssl', command.filter(Boolean).join(' ').split(' '), { cwd, stdio: 'pipe' })
  return { cert: readFileSync(join(cwd, 'cert'), 'utf8'), key: readFileSync(join(cwd, 'key'), 'utf8') }
}

/** A root CA, an issuing CA and a certificate for 127.0.0.1. `files` trusts the root. */
export function threeLevels(profiles: Partial<Record<'root' | 'issuer' | 'leaf', Profile>> = {}) {
  const root = openssl('root', profiles.root)
  const issuer = openssl('issuer', { issuer: root, ...profiles.issuer })
  const leaf = openssl('leaf', { issuer, names: 'IP:127.0.0.1', ...profiles.leaf })
  return { root, issuer, leaf, files: { cert: leaf.cert + issuer.cert, key: leaf.key, ca: root.cert } }
}
