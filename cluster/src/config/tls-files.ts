/** Reads and parses certificates, keys and CA bundles. */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { decodeText } from '../process/text-input.ts'
import { ConfigError } from './config-error.ts'
import { pathFrom } from './path.ts'
import type { Chain } from './x509.ts'

export const tlsModes = ['allow', 'prefer', 'require'] as const
export type TlsMode = (typeof tlsModes)[number]

/** The paths are absolute. */
export interface TlsSettings {
  readonly certFile: string
  readonly keyFile: string
  readonly caFile: string
  /** A separate certificate for clients, because public CAs issue neither `clientAuth` nor internal names. */
  readonly serverCertFile?: string | undefined
  readonly serverKeyFile?: string | undefined
  readonly mode: TlsMode
}

const fileSettings = ['certFile', 'keyFile', 'caFile', 'serverCertFile', 'serverKeyFile'] as const
type FileSetting = (typeof fileSettings)[number]

/** The contents of the files; empty for one that is not configured. */
export type TlsFiles = Readonly<Record<FileSetting, Buffer>>

export type Reject = (problem: string) => never

export function rejecter(settings: TlsSettings, name: FileSetting): Reject {
  return problem => {
    throw new ConfigError([`tls.${name}: ${settings[name]}: ${problem}`])
  }
}

/** Relative paths start at `folder`. */
export function resolveTls(settings: TlsSettings, folder: string): TlsSettings {
  const resolved = { ...settings }
  for (const name of fileSettings) {
    const path = settings[name]
    if (path !== undefined) resolved[name] = pathFrom(folder, path)
  }
  return resolved
}

const readErrors: Readonly<Record<string, string>> = {
  ENOENT: 'there is no such file',
  EISDIR: 'it is a folder',
  EACCES: 'permission denied',
}

const readProblem = ({ code = '', message }: NodeJS.ErrnoException): string => readErrors[code] ?? message

/** Reads one file at a time, so that a slow volume cannot fill the thread pool. Rejects with `ConfigError`. */
export async function readTlsFiles(settings: TlsSettings): Promise<TlsFiles> {
  const files: Partial<Record<FileSetting, Buffer>> = {}
  for (const name of fileSettings) {
    const path = settings[name]
    files[name] =
      path === undefined
        ? Buffer.alloc(0)
        : await readFile(path).catch((error: Error) => rejecter(settings, name)(readProblem(error)))
  }
  return files as TlsFiles
}

const pemBlock = /-----BEGIN ([A-Z0-9 ]+)-----((?:(?!-----)[\s\S])*)-----END \1-----/g
const derSequence = 0x30

/** The PEM blocks with a label that ends in `label`, or the whole file if it is DER. */
function objectsIn(bytes: Buffer, label: string, reject: Reject): readonly (string | Buffer)[] {
  if (bytes.length === 0) reject('the file is empty')
  if (bytes[0] === derSequence && !bytes.includes('-----BEGIN')) return [bytes]
  const text = pemText(bytes, reject)
  // OpenSSL would silently ignore the incomplete end of a bundle.
  if (/-----(B|END)/.test(text.replace(pemBlock, '')))
    reject('a PEM block is incomplete; is the file truncated?')
  const blocks = [...text.matchAll(pemBlock)]
  const wanted = blocks.filter(([, name]) => name?.endsWith(label))
  if (wanted.length === 0) {
    reject(`expected a ${label} in PEM or DER format, but found ${blocks[0]?.[1] ?? 'other data'}`)
  }
  // An environment variable or a YAML scalar may have turned the line breaks into spaces or a literal `\n`.
  return wanted.map(([, name, body = '']) => {
    const lines = body.replace(/(\s|\\[rn])+/g, '\n').trim()
    return `-----BEGIN ${name}-----\n${lines}\n-----END ${name}-----`
  })
}

function pemText(bytes: Buffer, reject: Reject): string {
  try {
    return decodeText(bytes, 'not PEM or DER', { replacesInvalidBytes: true })
  } catch (error) {
    return reject((error as Error).message)
  }
}

const invalidDer =
  'is the file truncated, or a PKCS #12 archive? Convert an archive with: openssl pkcs12 -noenc'

export function parseCertificates(bytes: Buffer, reject: Reject): Chain {
  const certificates = objectsIn(bytes, 'CERTIFICATE', reject).map((object, index) => {
    try {
      return new X509Certificate(object)
    } catch (error) {
      return reject(
        object === bytes
          ? `not a DER certificate; ${invalidDer}`
          : `certificate ${index + 1} is corrupt: ${(error as Error).message}`,
      )
    }
  })
  const first = certificates[0] as X509Certificate
  if (bytes.length > first.raw.length && bytes.indexOf(first.raw) === 0) {
    reject('a DER file can contain only one certificate; use PEM for a chain or a bundle')
  }
  return [first, ...certificates.slice(1)]
}

export function parseKey(bytes: Buffer, reject: Reject): KeyObject {
  const encrypted = 'the private key is encrypted; decrypt it with: openssl pkey -in FILE -out NEW_FILE'
  const [key = ''] = objectsIn(bytes, 'PRIVATE KEY', reject)
  const format = typeof key === 'string' ? 'pem' : 'der'
  if (format === 'pem' && key.includes('ENCRYPTED')) reject(encrypted)
  for (const type of ['pkcs8', 'pkcs1', 'sec1'] as const) {
    try {
      return createPrivateKey({ key, format, type })
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ERR_MISSING_PASSPHRASE') reject(encrypted)
    }
  }
  return reject(format === 'pem' ? 'the private key is corrupt' : `not a DER private key; ${invalidDer}`)
}
