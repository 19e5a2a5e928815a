/** Checks where backups go, and for whom they are encrypted (../backup/SPEC.md, BU80 and BU91). */
import { existsSync } from 'node:fs'
import { findVariable, pathFrom } from './path.ts'

/** Encryption of backups in the age format. */
export interface BackupEncryption {
  /** Public keys (`age1…`). The identity of any one of them can decrypt a backup. */
  readonly recipients: string | readonly string[]
}

export function isBucket(location: string): boolean {
  return /^s3:\/\//i.test(location)
}

/** Completes a sentence that starts with the name of the setting. It omits the value, which may contain a password. */
export function locationProblem(base: string, location: string): string | undefined {
  const variable = findVariable(base, location)
  if (variable !== undefined) return variable.problem
  if (!isBucket(location)) {
    const isUrl = /^[\s"']*(s3(:|\/\/)|[a-z][a-z\d+]+:\/\/)/i.test(location)
    // An existing folder with such a name may hold backups, which must stay in use.
    return isUrl && !existsSync(pathFrom(base, location))
      ? 'must be a path or s3://bucket/prefix; for another S3-compatible service, also set AWS_ENDPOINT_URL'
      : undefined
  }
  if (!/^s3:\/\/[\w.-]+(\/[^?\p{Cc}]*)?$/iu.test(location.trimEnd()))
    return 'must have the form s3://bucket/prefix; set the endpoint, region and credentials with the AWS_* variables'
  return /\/\.\.?(\/|$)/.test(location) ? 'must not have . or .. in its prefix' : undefined
}

/** An absolute path, or a bucket URL without repeated or trailing slashes. */
export function locationFrom(base: string, location: string): string {
  if (!isBucket(location)) return pathFrom(base, location)
  return `s3://${location.trimEnd().split('/').slice(1).filter(Boolean).join('/')}`
}

/** [BU160] Completes a sentence that starts with "backups". */
export function plaintextBucketProblem(folder: string, encryption: unknown): string | undefined {
  return isBucket(folder) && encryption === undefined
    ? 'would be stored in the bucket unencrypted: add encryption: { recipients: [age1…] } with a key from age-keygen, or encryption: false to allow that'
    : undefined
}

/** The keys in a key file, or in a list with commas or spaces. */
export function keysIn(text: string): string[] {
  return text
    .replace(/#.*/g, '')
    .split(/[\s,]+/)
    .filter(Boolean)
}

/** Undefined without encryption. */
export function recipientsOf(encryption: BackupEncryption | false | undefined): string[] | undefined {
  if (encryption === undefined || encryption === false) return undefined
  return [...new Set([encryption.recipients].flat().flatMap(keysIn))].sort()
}

/** Like `locationProblem`. The checksums of the keys are verified when the encryption library is loaded. */
export function encryptionProblem(encryption: unknown): string | undefined {
  if (encryption === false) return undefined
  const form = 'must be { recipients: [age1…] }, or false for unencrypted backups'
  if (typeof encryption !== 'object' || encryption === null || Array.isArray(encryption)) return form
  const unknown = Object.keys(encryption).find(name => name !== 'recipients')
  if (unknown !== undefined)
    return `has the unknown setting ${JSON.stringify(unknown.slice(0, 16))}: it ${form}`
  const entries: unknown[] = [(encryption as BackupEncryption).recipients].flat()
  if (entries.length === 0 || entries.some(entry => typeof entry !== 'string' || keysIn(entry).length === 0))
    return 'has a missing or empty recipient: give the public key (age1…) that age-keygen prints'
  const invalid = (entries as string[]).flatMap(keysIn).find(key => !/^age1[a-z\d]{58,}$/.test(key))
  if (invalid === undefined) return undefined
  return /^AGE-SECRET-KEY-/i.test(invalid)
    ? 'has a private key as a recipient: give its public key, which age-keygen -y prints'
    : 'has a recipient that is not an age public key (age1 and 58 characters); paths, passphrases and SSH keys are not supported'
}
