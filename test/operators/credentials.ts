/** The certificates and secrets of a deployment, and the settings that name their files. */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { existsSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { trustCaFile } from '../../cluster/src/config/tls-client.ts'
import { createCa, issueCertificate } from '../../cluster/src/launcher/certificates.ts'
import { adminToken } from '../../cluster/src/node/http/auth/access.ts'
import type { Model, TlsMode } from './model.ts'

/** Concurrent sequences share one CA, because `fetch` has one trust store per process. */
const ca = await createCa()

export class Credentials {
  tlsMode: TlsMode
  rotationSteps: number
  readonly #folder: string
  readonly #caFile: string

  constructor(folder: string, { tlsMode, rotationSteps }: Model) {
    this.tlsMode = tlsMode
    this.rotationSteps = rotationSteps
    this.#folder = folder
    this.#caFile = join(folder, 'ca.crt')
    writeFileSync(this.#caFile, ca.cert)
    trustCaFile(this.#caFile)
  }

  /** Clients switch to TLS once every node accepts it. */
  get scheme(): 'http' | 'https' {
    return this.tlsMode === 'prefer' || this.tlsMode === 'require' ? 'https' : 'http'
  }

  get operatorToken(): string {
    return adminToken(secretOf(this.#sent))
  }

  /** The operator tokens from before each completed rotation. */
  get retiredTokens(): readonly string[] {
    const length = Math.floor(this.rotationSteps / 3)
    return Array.from({ length }, (_, generation) => adminToken(secretOf(generation)))
  }

  get cliArgs(): readonly string[] {
    return [
      '--secret-file',
      this.#secretFile(this.#sent),
      ...(this.scheme === 'https' ? ['--ca-file', this.#caFile] : []),
    ]
  }

  settingsOf(node: string): object {
    const accepted = [undefined, this.#sent + 1, this.#sent - 1][this.rotationSteps % 3]
    const tls = { certFile: `${node}.crt`, keyFile: `${node}.key`, caFile: this.#caFile, mode: this.tlsMode }
    return {
      secretFile: this.#secretFile(this.#sent),
      ...(accepted !== undefined && { acceptedSecretFile: this.#secretFile(accepted) }),
      ...(this.tlsMode !== 'off' && { tls }),
    }
  }

  /** Replaces a node's certificate and key, and returns the new fingerprint. */
  async issue(node: string, host: string): Promise<string> {
    const { cert, key } = await issueCertificate(ca, [host])
    writeFileSync(join(this.#folder, `${node}.crt`), cert)
    writeFileSync(join(this.#folder, `${node}.key`), key, { mode: 0o600 })
    return new X509Certificate(cert).fingerprint256
  }

  /** The generation of the secret that nodes send. It changes in step 2 of each rotation. */
  get #sent(): number {
    return Math.floor((this.rotationSteps + 1) / 3)
  }

  #secretFile(generation: number): string {
    const file = join(this.#folder, `secret-${generation}`)
    if (!existsSync(file)) writeFileSync(file, secretOf(generation), { mode: 0o600 })
    return file
  }
}

/** The fingerprint of the certificate that a new connection receives. */
export async function servedFingerprint(url: string): Promise<string> {
  const { hostname, port } = new URL(url)
  const socket = connect({ host: hostname, port: Number(port), ca: ca.cert })
  try {
    await once(socket, 'secureConnect')
    return socket.getPeerX509Certificate()?.fingerprint256 ?? ''
  } finally {
    socket.destroy()
  }
}

function secretOf(generation: number): string {
  return `secret number ${generation} of an operator sequence`
}
