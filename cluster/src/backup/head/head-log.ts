/** Stores a head as a register with compare-and-swap, built from objects that are created only if absent (HD6 to HD8). */
import { errorMessage } from '@synod/runtime/errors'
import { Failure } from '../../process/failure.ts'
import { type BackupStorage, ignoring, type ReadableStorage, readAll, within } from '../storage/storage.ts'
import { emptyHead, type Head, headSchema } from './record.ts'

export type HeadStorage = ReadableStorage & Pick<BackupStorage, 'create' | 'remove' | 'isCreateAtomic'>

const folderSuffix = '-head'
/** Names count down. The newest record is then listed first, before any that are undeleted or have a delete marker. */
const highestName = 9_999_999_999
/** A slow reader can still fetch a record that it has just listed. */
const retainedRecords = 8
/** An append also repeats the deletions that a crash of the previous writer may have omitted. */
const maxDeletions = 3
const maxReadAttempts = 5

function fileOf(folder: string, number: number): string {
  return within(folder, String(highestName - number).padStart(10, '0'))
}

/** 0 if there is no record. */
async function newestNumber(storage: ReadableStorage, folder: string): Promise<number> {
  // The prefix omits the probe, and the folder objects that some tools create.
  const name = await storage.firstFile(folder, '9')
  if (name === undefined) return 0
  if (!/^\d{10}$/.test(name)) throw new Failure(`${within(folder, name)} is not a head record: move it away`)
  return highestName - Number(name)
}

async function readNewest(storage: ReadableStorage, folder: string): Promise<Head> {
  for (let attempt = 0; attempt < maxReadAttempts; attempt++) {
    const number = await newestNumber(storage, folder)
    if (number === 0) return emptyHead
    const file = fileOf(folder, number)
    const bytes = await readAll(storage.read(file)).catch(ignoring('ENOENT'))
    if (bytes === undefined) continue
    try {
      return headSchema.parse(JSON.parse(bytes.toString()))
    } catch (error) {
      throw new Failure(
        `${file} is corrupt or from a later release (${errorMessage(error).replace(/\s+/g, ' ').slice(0, 100)}). ` +
          `If it is corrupt, stop all nodes, delete ${folder}/, and select the current timeline with backup promote`,
      )
    }
  }
  throw new Failure(`${folder}/ lists a record that cannot be read: the server must have consistent listings`)
}

/** By cluster name. */
export async function headsIn(storage: ReadableStorage, prefix: string): Promise<ReadonlyMap<string, Head>> {
  const heads = new Map<string, Head>()
  for (const name of (await storage.list(prefix)).folders.filter(folder => folder.endsWith(folderSuffix)))
    heads.set(name.slice(0, -folderSuffix.length), await readNewest(storage, within(prefix, name)))
  return heads
}

/** [HD31] The server ignores conditional writes, so two processes could both hold the claim. */
export class NoConditionalWrites extends Failure {}

/** Its methods must not overlap. */
export class HeadLog {
  /** The newest record that this process has seen. */
  head: Head = emptyHead
  readonly #storage: HeadStorage
  readonly #folder: string
  readonly #warn: (message: string) => void
  /** [HD31] Whether `append` throws `NoConditionalWrites` instead of warning. */
  needsConditionalWrites = (): boolean => false
  #isProbed = false
  #deletedUpTo = 0
  #hasDeleteFailed = false

  constructor(storage: HeadStorage, prefix: string, cluster: string, warn: (message: string) => void) {
    this.#storage = storage
    this.#folder = within(prefix, cluster + folderSuffix)
    this.#warn = warn
  }

  async read(): Promise<Head> {
    this.head = await readNewest(this.#storage, this.#folder)
    return this.head
  }

  /**
   * `next` must follow `head`. Returns false if another record is the newest, and then `head` is that record. After false or
   * an error, `next` may still have taken effect.
   */
  async append(next: Head): Promise<boolean> {
    await this.#probe()
    const isCreated = await this.#storage.create(
      fileOf(this.#folder, next.number),
      Buffer.from(JSON.stringify(next)),
    )
    if (isCreated && (await newestNumber(this.#storage, this.#folder)) === next.number) {
      this.head = next
      await this.#deleteUpTo(next.number - retainedRecords)
      return true
    }
    await this.read()
    return false
  }

  async #probe(): Promise<void> {
    if (this.#isProbed) return
    if (!(await this.#storage.isCreateAtomic(within(this.#folder, 'probe')))) {
      if (this.needsConditionalWrites())
        throw new NoConditionalWrites(
          `the server of ${this.#folder} does not support conditional writes (If-None-Match), so backup.leaseMs and backup.handover ` +
            'cannot keep two processes from serving together. Use a server that supports them, or remove these options and ' +
            'stop each process before you start the next',
        )
      this.#warn(
        'the storage server does not support conditional writes (If-None-Match), so two processes that start together ' +
          'can both accept writes, and those of one are lost. Stop each process before you start the next',
      )
    }
    this.#isProbed = true
  }

  /** Credentials that may not delete can still take backups. */
  async #deleteUpTo(last: number): Promise<void> {
    const first = Math.max(0, this.#deletedUpTo, last - maxDeletions) + 1
    this.#deletedUpTo = last
    try {
      for (let number = first; number <= last; number++)
        await this.#storage.remove(fileOf(this.#folder, number))
    } catch (error) {
      if (!this.#hasDeleteFailed) this.#warn(`old head records remain in the bucket: ${errorMessage(error)}`)
      this.#hasDeleteFailed = true
    }
  }
}
