/** Encryption in the age format, https://age-encryption.org/v1 (SPEC.md, BU90 to BU93). The library loads on first use. */
import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { setImmediate as nextRound } from 'node:timers/promises'
import type { Decrypter, Encrypter } from 'age-encryption'
import { keysIn } from '../config/backup.ts'
import { prepend } from '../process/async.ts'
import { codeOf, exitCode, Failure, systemProblem } from '../process/failure.ts'
import { decodeText } from '../process/text-input.ts'
import { FileFailure } from './file-failure.ts'

type Bytes = AsyncIterable<Uint8Array> | Iterable<Uint8Array>

const ageSignature = 'age-encryption.org/v1\n'
/** The type of the header stanza that holds a label. Other age programs ignore it. */
export const labelStanza = 'synod-label'
const maxHeaderBytes = 1 << 20
/** The cipher is synchronous, so the event loop runs after each step. */
const stepBytes = 128 << 10

/** The file may be intact, but the reader cannot decrypt it. */
export class MissingKey extends FileFailure {}

export function isEncrypted(head: Buffer): boolean {
  return head.toString('latin1', 0, ageSignature.length) === ageSignature
}

async function encrypterFor(recipients: readonly string[]): Promise<Encrypter> {
  // The library would write a file that nobody can decrypt.
  if (recipients.length === 0) throw new Failure('backup encryption needs a recipient', exitCode.usage)
  const { Encrypter } = await import('age-encryption')
  const encrypter = new Encrypter()
  for (const recipient of recipients) {
    try {
      encrypter.addRecipient(recipient)
    } catch {
      throw new Failure(
        `the backup recipient ${recipient.slice(0, 16)}… is mistyped, or needs an age plugin: copy the public key from age-keygen -y`,
        exitCode.usage,
      )
    }
  }
  return encrypter
}

/** Throws `Failure` unless all keys are valid. */
export async function checkRecipients(recipients: readonly string[] | undefined): Promise<void> {
  if (recipients !== undefined) await encrypterFor(recipients)
}

/** [BU92] `label` is stored as JSON in the header, where it is readable without a key. */
export async function* encrypt(
  plaintext: Bytes,
  recipients: readonly string[],
  label?: object,
): AsyncGenerator<Uint8Array> {
  const encrypter = await encrypterFor(recipients)
  if (label !== undefined) {
    const { Stanza } = await import('age-encryption')
    encrypter.addRecipient({
      wrapFileKey: () => [new Stanza([labelStanza], Buffer.from(JSON.stringify(label)))],
    })
  }
  yield* await encrypter.encrypt(streamOf(plaintext))
}

/** Undefined if the header has no valid label. */
export function labelIn<Label>(head: Buffer): Label | undefined {
  const header = head.toString('latin1', 0, head.indexOf('\n---') + 1)
  const [, body = ''] = new RegExp(`\n-> ${labelStanza}\n([^-]*)`).exec(header) ?? []
  try {
    return JSON.parse(Buffer.from(body, 'base64').toString())
  } catch {
    return undefined
  }
}

/** The first bytes, with the whole header if they are encrypted. Leaves the source open. */
export async function readHead(source: AsyncIterator<Uint8Array>): Promise<Buffer> {
  let head = Buffer.alloc(0)
  const isPartial = (): boolean =>
    head.length < ageSignature.length || (isEncrypted(head) && !head.includes('\n---'))
  while (isPartial() && head.length < maxHeaderBytes) {
    const { done, value } = await source.next()
    if (done === true) break
    head = Buffer.concat([head, value])
  }
  return head
}

/** The private keys of a reader. */
export class Keyring {
  readonly #decrypter: Decrypter | undefined

  private constructor(decrypter?: Decrypter) {
    this.#decrypter = decrypter
  }

  /** `identity`: the path of an identity file, or its text. No message contains a key. */
  static async open(identity: string | undefined): Promise<Keyring> {
    if (identity === undefined) return new Keyring()
    const name = isIdentityText(identity) ? 'the identity' : identity
    const keys = keysIn(isIdentityText(identity) ? identity : await readKeyFile(identity))
    const invalid = (problem: string): Failure =>
      new Failure(
        `${name} ${problem}: use the file that age-keygen wrote (AGE-SECRET-KEY-1…)`,
        exitCode.usage,
      )
    // `age-keygen > FILE 2>&1` also stores a line with the public key.
    const secrets = keys.filter(isIdentityText)
    if (secrets.length === 0) {
      throw invalid(
        keys[0]?.startsWith('age1')
          ? 'has only a public key'
          : 'has no private key (passphrases, plugins and SSH keys are not supported)',
      )
    }
    const { Decrypter } = await import('age-encryption')
    const decrypter = new Decrypter()
    try {
      for (const key of secrets) decrypter.addIdentity(key)
    } catch {
      throw invalid('has a mistyped or incomplete key')
    }
    return new Keyring(decrypter)
  }

  get isEmpty(): boolean {
    return this.#decrypter === undefined
  }

  /** Passes unencrypted bytes through. Throws `MissingKey`, `Failure` for corruption, or the error of the source. */
  async *decrypt(name: string, stored: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const source = stored[Symbol.asyncIterator]()
    try {
      const head = await readHead(source)
      yield* isEncrypted(head) ? this.#decrypt(name, prepend(head, source)) : prepend(head, source)
    } finally {
      // The cipher reads ahead, and a stalled source closes only after that read.
      void Promise.allSettled([source.return?.()])
    }
  }

  async *#decrypt(name: string, ciphertext: Bytes): AsyncGenerator<Uint8Array> {
    if (this.#decrypter === undefined) {
      throw new MissingKey(
        name,
        'is encrypted: give its private key with --identity FILE, or the identity option of join',
      )
    }
    try {
      yield* await this.#decrypter.decrypt(streamOf(ciphertext))
    } catch (error) {
      // Only the errors of the source have a code.
      if (/^[A-Z]/.test(codeOf(error))) throw error
      if (String(error).includes('no identity matched'))
        throw new MissingKey(name, 'is encrypted for other recipients: use the identity of one of them')
      throw new FileFailure(name, 'is corrupt or truncated: it fails decryption')
    }
  }
}

export function isIdentityText(identity: string): boolean {
  return /AGE-SECRET-KEY-(PQ-)?1\w{8}/i.test(identity)
}

/** Also reads UTF-16, which the redirection of Windows PowerShell writes. */
export async function readKeyFile(file: string): Promise<string> {
  const bytes = await readFile(file).catch((error: Error) => {
    const problem = systemProblem(Object.assign(error, { path: file })) ?? `${file}: ${error.message}`
    throw new Failure(`cannot read the key file ${problem}`, exitCode.usage)
  })
  return decodeText(bytes, `the key file ${file}`, { replacesInvalidBytes: true })
}

/** How a writer without a private key verifies a file. Throws `Failure` if it differs. */
export async function checkSha256(name: string, stored: Bytes, expected: string | undefined): Promise<void> {
  const hash = createHash('sha256')
  for await (const step of inSteps(stored)) hash.update(step)
  if (hash.digest('hex') !== expected)
    throw new FileFailure(name, 'does not match the checksum of the written backup')
}

function streamOf(pieces: Bytes): ReadableStream<Uint8Array> {
  const steps = inSteps(pieces)
  return new ReadableStream({
    async pull(controller) {
      const { done, value } = await steps.next()
      if (done === true) controller.close()
      else controller.enqueue(value)
    },
  })
}

async function* inSteps(pieces: Bytes): AsyncGenerator<Uint8Array> {
  for await (const piece of pieces) {
    for (let at = 0; at < piece.length; at += stepBytes) {
      if (at > 0) await nextRound()
      yield piece.subarray(at, at + stepBytes)
    }
  }
}
