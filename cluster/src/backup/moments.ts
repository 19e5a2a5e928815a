/** Adds moments to the last backup, while the cluster goes on (SPEC.md, BU9 to BU11). */
import { constants, createReadStream, createWriteStream, rmSync } from 'node:fs'
import { type FileHandle, open, stat, truncate, writeFile } from 'node:fs/promises'
import { pipeline } from 'node:stream/promises'
import { dataGroups, type GroupConfig, type ShardMap } from '@synod/actors'
import { Failure } from '../process/failure.ts'
import { type Asking, cutThrough, hasSameGroups } from './collect.ts'
import { chosenAfter, endOf, isHistory, positionsNow, RangeEnded } from './follow.ts'
import { encodeFrame, type Moment, type Position, pack } from './format.ts'
import { nextSecond } from './moment-time.ts'
import { tailOf } from './tail.ts'

export interface MomentPorts {
  /** Of moments, in milliseconds. */
  readonly everyMs: number
  /** The last backup, if there is one. */
  newest(): string | undefined
  /** Gets what follows until there is a backup that can go on. */
  readonly spare: string
  /** Unix milliseconds. */
  nowMs(): number
  /** Throws `Failure` with what keeps the cluster from a cut. */
  cluster(): Promise<{ readonly asker: Asking; readonly map: ShardMap }>
}

export interface LastMoment {
  readonly file: string
  /** Unix milliseconds. */
  readonly atMs: number
}

/** Where the moments go on. */
interface Place {
  readonly file: string
  /** Of the backup, without its moments. */
  readonly backupBytes: number
  /** The size of the file. With another one, somebody else has written. */
  bytes: number
  /** Of the last moment. */
  atMs: number
  readonly map: ShardMap
  /** By group: the last slot that is in the file, or waits. */
  readonly had: Map<string, Position>
  /** By group: what is yet to be written. */
  waiting: Map<string, { readonly slot: number; readonly values: Uint8Array[] }>
  waitingBytes: number
}

/** A moment in a file. */
export interface Mark {
  readonly place: Place
  readonly bytes: number
}

/** A file with more than this for moments wants to be followed by a new backup. With twice as much, it is left alone. */
const manyBytes = 1 << 29
/** Clocks of members may differ a little. */
export const clockBackMs = 60_000
/** Fewer bytes wait for the next moment. */
const manyWaitingBytes = 1 << 20

export class Moments {
  readonly #ports: MomentPorts
  #place: Place | undefined
  #last: LastMoment | undefined
  /** By the monotonic clock. */
  #dueMs = 0
  #turn: Promise<unknown> = Promise.resolve()

  constructor(ports: MomentPorts) {
    this.#ports = ports
  }

  /** The last moment that a backup has got here, and its file. */
  get last(): LastMoment | undefined {
    return this.#last
  }

  get wantsBackup(): boolean {
    const place = this.#place
    return place !== undefined && (place.file === this.#ports.spare || lengthOf(place) > manyBytes)
  }

  /** Adds what was chosen since the last call, and a moment if one is due. Throws an error if the folder is full or away. */
  async add(): Promise<void> {
    await this.#inTurn(() => this.#add(false))
  }

  /** Another member writes the backups now. */
  forget(): void {
    this.#place = undefined
    this.#last = undefined
  }

  /**
   * `cut`: begins a backup. It can go on with what is added after the mark. A backup is worth more than its moments, so
   * it begins also if there is no mark.
   */
  before<Begun>(
    cut: () => Promise<Begun>,
  ): Promise<{ readonly mark: Mark | undefined; readonly begun: Begun }> {
    return this.#inTurn(async () => {
      const place = await this.#add(true).catch(() => undefined)
      return { mark: place && { place, bytes: place.bytes }, begun: await cut() }
    })
  }

  /** From now on, this backup gets the moments, and also those since its cut. */
  goOnIn(file: string, mark: Mark): Promise<void> {
    return this.#inTurn(async () => {
      const place = this.#place
      const isSpare = place?.file === this.#ports.spare
      // If the moments could not go on meanwhile, the next backup has to.
      if (place?.file !== mark.place.file || (isSpare && place !== mark.place)) return
      const { size } = await stat(file)
      if (place.bytes > mark.bytes) {
        const since = createReadStream(place.file, { start: mark.bytes, end: place.bytes - 1 })
        await pipeline(since, createWriteStream(file, { flags: 'a' }))
      }
      this.#place = { ...place, file, backupBytes: size, bytes: size + place.bytes - mark.bytes }
      if (isSpare) rmSync(place.file, { force: true })
      await this.#add(true)
    })
  }

  #inTurn<Result>(act: () => Promise<Result>): Promise<Result> {
    const turn = this.#turn.then(act)
    this.#turn = turn.catch(() => undefined)
    return turn
  }

  async #add(isDue: boolean): Promise<Place> {
    const { asker, map } = await this.#ports.cluster()
    const known = this.#place
    const place = known && isSame(known.map, map) ? known : await this.#find(asker, map)
    this.#place = place
    try {
      await this.#addTo(place, asker, dataGroups(map), isDue || asker.outside.nowMs() >= this.#dueMs)
    } catch (error) {
      // Unless the cluster could not answer, the file may be other than we left it.
      if (!(error instanceof Failure) || error instanceof RangeEnded) this.#place = undefined
      throw error
    }
    return place
  }

  async #addTo(place: Place, asker: Asking, groups: readonly GroupConfig[], isDue: boolean): Promise<void> {
    for (const group of groups) await follow(asker, group, place)
    if (!isDue) return
    const slots = await cutThrough(asker, groups)
    // The file may lack a keyspace or a group that has begun before the cut.
    if (!isSame((await this.#ports.cluster()).map, place.map))
      throw new Failure('the shard map has just changed')
    const nowMs = this.#ports.nowMs()
    if (nowMs < place.atMs - clockBackMs) throw new RangeEnded('the clock has gone back')
    for (const [at, group] of groups.entries()) await follow(asker, group, place, slots[at])
    const atMs = Math.max(nextSecond(nowMs), place.atMs)
    await write(place, { type: 'moment', atMs, cuts: Object.fromEntries(place.had) })
    place.atMs = atMs
    if (place.file !== this.#ports.spare) this.#last = { file: place.file, atMs }
    this.#dueMs = asker.outside.nowMs() + this.#ports.everyMs
  }

  /** Goes on in the last backup, if it is of the same history, and the logs still have what follows. */
  async #find(asker: Asking, map: ShardMap): Promise<Place> {
    const { newest, spare, nowMs } = this.#ports
    const groups = dataGroups(map)
    const file = newest()
    const { begin, last, backupBytes = 0, bytes = 0 } = (file && (await tailOf(file))) || {}
    if (file !== undefined && last !== undefined && begin !== undefined && isSame(begin.map, map)) {
      const had = new Map(Object.entries(last.cuts))
      const place = { file, backupBytes, bytes, atMs: last.atMs, map, had, ...nothingWaits() }
      const mayGoOn = lengthOf(place) <= 2 * manyBytes && nowMs() >= last.atMs - clockBackMs
      if (mayGoOn && (await isHistory(asker, groups, last.cuts))) {
        await truncate(file, bytes)
        rmSync(spare, { force: true })
        return place
      }
    }
    const had = new Map(Object.entries(await positionsNow(asker, groups)))
    await writeFile(spare, '', { mode: 0o600 })
    return { file: spare, backupBytes: 0, bytes: 0, atMs: 0, map, had, ...nothingWaits() }
  }
}

/** Reads what a group has chosen, up to a slot if one is given. */
async function follow(asker: Asking, group: GroupConfig, place: Place, to?: number): Promise<void> {
  const [had] = place.had.get(group.group) ?? [0]
  if (to !== undefined && had > to) throw new Failure(`the leader of ${group.group} has yet to catch up`)
  for await (const chosen of chosenAfter(asker, group, had, to)) {
    const { slot, values } = chosen
    const before = place.waiting.get(group.group)
    if (before === undefined) place.waiting.set(group.group, { slot, values: [...values] })
    else before.values.push(...values)
    place.had.set(group.group, endOf(chosen))
    place.waitingBytes += values.reduce((sum, { length }) => sum + length, 0)
    if (place.waitingBytes > manyWaitingBytes) await write(place)
  }
}

async function write(place: Place, moment?: Moment): Promise<void> {
  if (lengthOf(place) > 2 * manyBytes) throw new RangeEnded(`${place.file} is too long for more moments`)
  const parts = [...place.waiting].map(async ([group, { slot, values }]) =>
    encodeFrame({ type: 'log', group, slot, packed: await pack(values) }),
  )
  const file = await open(place.file, constants.O_WRONLY | constants.O_APPEND)
  try {
    if ((await file.stat()).size !== place.bytes) throw new RangeEnded(`somebody else writes ${place.file}`)
    await append(file, place, Buffer.concat(await Promise.all(parts)))
    place.waiting = new Map()
    place.waitingBytes = 0
    if (moment === undefined) return
    // A moment on the disk means that all before it is there, too.
    await file.datasync()
    await append(file, place, encodeFrame(moment))
    await file.datasync()
  } finally {
    await file.close()
  }
}

async function append(file: FileHandle, place: Place, bytes: Uint8Array): Promise<void> {
  await file.appendFile(bytes)
  place.bytes += bytes.length
}

const nothingWaits = () => ({ waiting: new Map(), waitingBytes: 0 })

function lengthOf({ bytes, backupBytes }: Place): number {
  return bytes - backupBytes
}

/** [BU14] Shards may have moved, and groups may have other members. */
function isSame(one: ShardMap, other: ShardMap): boolean {
  const names = ({ keyspaces }: ShardMap) => Object.keys(keyspaces).sort().join()
  return one.id === other.id && hasSameGroups(one, other) && names(one) === names(other)
}
