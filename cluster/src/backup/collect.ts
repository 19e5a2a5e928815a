/**
 * Collects a backup from a running cluster. A member of each group captures its state. Then all leaders take part in one
 * cut, and the few values that were chosen in between are added. Nobody waits for it.
 */
import { isDeepStrictEqual } from 'node:util'
import {
  type Asker,
  type CutAnswer,
  coordinatorType,
  dataGroups,
  frontDoor,
  type GroupConfig,
  type GroupLog,
  type GroupQuery,
  type GroupStatus,
  type ScanAnswer,
  type ShardMap,
  type SnapshotChunk,
} from '@synod/actors'
import { address, encode, type NodeId } from '@synod/runtime/protocol'
import { Failure } from '../process/failure.ts'
import { type BackupFrame, type Begin, backupFormat } from './format.ts'
import { redactResponses } from './redact.ts'

export interface About extends Pick<Begin, 'cluster' | 'keyspaces' | 'madeMs'> {
  /** As the directory has it now. Throws `Failure` if nobody can tell. */
  map(): Promise<ShardMap>
}
export type Asking = Asker & Required<Pick<Asker, 'outside'>>

const answerMs = 3_000
export const pauseMs = 50
/** Leaders may change in the middle of a cut. */
export const mostTries = 10
/** Well below the time for which messages carry the name of a cut. */
const mostCutMs = 5_000

/** Throws `Failure` if a group cannot take part. */
export async function* collect(asker: Asking, about: About): AsyncGenerator<BackupFrame> {
  const { map, parts } = await begin(asker, about)
  const groups = dataGroups(map)
  const id = asker.outside.unique()
  yield { type: 'begin', format: backupFormat, id, ...about, map } satisfies Begin
  for (const { group, cut, chunk, values } of parts) {
    const { slot, index, timeMs, digest } = chunk
    yield { type: 'group', group, slot, index, timeMs, digest, cut }
    yield { type: 'values', group, values }
  }
  // `join` always uses this cluster name.
  const isApplication = about.cluster === 'app'
  // A capture that nobody asks for ends, so all of them are read side by side.
  for (let open = parts.map(part => new Rows(asker, part)); open.length > 0; ) {
    for (const rows of open) {
      const entries = await rows.next()
      yield {
        type: 'entries',
        group: rows.group,
        entries: isApplication ? redactResponses(entries) : entries,
      }
    }
    open = open.filter(rows => !rows.ended)
  }
  for (const keyspace of Object.keys(map.registers ?? {})) yield* keysOf(asker, groups, keyspace)
  yield { type: 'end', groups: groups.map(({ group }) => group) }
}

/** [BU3] The keys of a keyspace on quorums, as a client reads them. */
async function* keysOf(
  asker: Asking,
  groups: readonly GroupConfig[],
  keyspace: string,
): AsyncGenerator<Extract<BackupFrame, { type: 'keys' }>> {
  const nodes = [...new Set(groups.flatMap(({ members }) => members))]
  const scan = { type: 'scan', keyspace, prefix: '', limit: 1_000, deadlineMs: answerMs } as const
  for (let after: string | undefined, more = true, tries = 0; more; ) {
    const node = nodes[tries % nodes.length] as NodeId
    const request = { ...scan, ...(after !== undefined && { after }) }
    const answer = await asker.ask(address(node, coordinatorType, 'main'), request, answerMs + pauseMs)
    const page = answer.outcome === 'answered' ? (answer.result as ScanAnswer) : undefined
    if (page?.status === 'ok') {
      yield { type: 'keys', keyspace, entries: page.entries }
      after = page.entries.at(-1)?.key
      more = page.more
      tries = 0
    } else if (++tries === mostTries)
      throw new Failure(`${keyspace} cannot be read: ${page?.detail ?? 'no response'}`)
  }
}

/** A group's state, as a member has captured it, and what was chosen from there to the cut. */
interface Part {
  readonly group: string
  readonly node: NodeId
  readonly chunk: SnapshotChunk
  readonly cut: number
  readonly values: readonly Uint8Array[]
}

interface Cut {
  readonly map: ShardMap
  readonly parts: readonly Part[]
}

async function begin(asker: Asking, about: About): Promise<Cut> {
  for (let tries = 1; ; tries++) {
    try {
      return await tryToBegin(asker, about)
    } catch (error) {
      if (!(error instanceof Failure) || tries === mostTries) throw error
      await asker.outside.sleep(pauseMs * tries)
    }
  }
}

async function tryToBegin(asker: Asking, about: About): Promise<Cut> {
  const before = await about.map()
  const groups = dataGroups(before)
  const captured = await Promise.all(groups.map(group => capture(asker, group)))
  const cuts = await cutThrough(asker, groups)
  const parts = await Promise.all(
    captured.map(async (one, at) => {
      const cut = cuts[at] ?? 0
      return { ...one, cut, values: await valuesBetween(asker, one, cut) }
    }),
  )
  const after = await about.map()
  if (!hasSameGroups(before, after))
    throw new Failure('replication groups are being created or removed: try again')
  // A keyspace may have begun or ended during the cut. Then the backup has one that is empty, or about to be.
  return { map: { ...before, keyspaces: { ...after.keyspaces, ...before.keyspaces } }, parts }
}

/** [BU14] Whether no group with data has begun or ended between two maps. */
function hasSameGroups(one: ShardMap, other: ShardMap): boolean {
  const [first, second] = [one, other].map(map => [dataGroups(map).map(({ group }) => group), map.ended])
  return isDeepStrictEqual(first, second)
}

type Captured = Pick<Part, 'group' | 'node' | 'chunk'>

/** Any member will do, but the leader has the most to do. */
async function capture(asker: Asking, { group, members }: GroupConfig): Promise<Captured> {
  const asked = members.map(async node => {
    const status = await ask<GroupStatus>(asker, node, group, { type: 'group.status' })
    return status === undefined ? [] : [status]
  })
  const found = (await Promise.all(asked)).flat()
  const isLeader = ({ role }: GroupStatus) => (role === 'leader' ? 1 : 0)
  found.sort((a, b) => isLeader(a) - isLeader(b) || b.applied - a.applied)
  // [BU28]
  const latest = Math.max(...found.map(({ applied }) => applied))
  // [BU23] If no member has capacity for a new capture, slot 0 shares an existing one, and the log supplies the rest.
  for (const { node, slot } of [latest, 0].flatMap(slot => found.map(({ node }) => ({ node, slot })))) {
    const chunk = await ask<SnapshotChunk | null>(asker, node, group, {
      type: 'group.rows',
      slot,
      offset: 0,
    })
    if (chunk) return { group, node, chunk }
  }
  throw new Failure(`no member of ${group} can provide a snapshot`)
}

/** The slot of each group. Throws `Failure` if a leader changed meanwhile (RP10). */
export async function cutThrough(asker: Asking, groups: readonly GroupConfig[]): Promise<readonly number[]> {
  const leaders = new Map(groups.map(({ group, preferred }) => [group, preferred]))
  const all = (cut: number) => Promise.all(groups.map(group => takePart(asker, group, cut, leaders)))
  const beganMs = asker.outside.nowMs()
  const first = await all(0)
  const cut = 1 + Math.max(...first.map(part => part.cut))
  const [parts, last] = [await all(cut), await all(cut)]
  const isOne = parts.every(
    (part, at) => part.cut === cut && part.side === first[at]?.side && isDeepStrictEqual(part, last[at]),
  )
  if (isOne && asker.outside.nowMs() - beganMs < mostCutMs) return parts.map(({ slot }) => slot)
  throw new Failure('group leadership keeps changing: try again when the cluster is stable')
}

type Taken = Extract<CutAnswer, { slot: number }>

/** `leaders`: who led each group when last asked. */
async function takePart(
  asker: Asking,
  { group, members, preferred }: GroupConfig,
  cut: number,
  leaders: Map<string, NodeId>,
): Promise<Taken> {
  let next = leaders.get(group) ?? preferred
  for (let tries = 0; tries < 2 * members.length; tries++) {
    const answer = await ask<CutAnswer>(asker, next, group, { type: 'group.cut', cut })
    if (answer !== undefined && 'slot' in answer) {
      leaders.set(group, next)
      return answer
    }
    const hinted = members.find(member => member === answer?.leader && member !== next)
    if (hinted === undefined) await asker.outside.sleep(pauseMs)
    next = hinted ?? members[(members.indexOf(next) + 1) % members.length] ?? next
  }
  throw new Failure(`${group} has no leader`)
}

/** Throws `Failure` if this member no longer has them all, or has captured its state after the cut. */
async function valuesBetween(
  asker: Asking,
  { group, node, chunk }: Captured,
  to: number,
): Promise<readonly Uint8Array[]> {
  const values: Uint8Array[] = []
  const next = () => chunk.slot + values.length + 1
  for (let tries = 0; next() <= to; tries++) {
    const log = await ask<GroupLog>(asker, node, group, { type: 'group.log', from: next(), to })
    if (log === undefined || log.base >= next() || tries === mostTries) break
    const chosen = log.slots.filter(one => one.chosen && one.slot >= next())
    for (const { timeMs, wallMs, commands, rules } of chosen) {
      values.push(encode({ timeMs, wallMs, commands, rules }))
    }
    if (chosen.length === 0) await asker.outside.sleep(pauseMs)
  }
  if (next() === to + 1) return values
  throw new Failure(`${node} is lagging in ${group}: try again when it has caught up`)
}

/** The rows of a captured state, chunk by chunk. */
class Rows {
  readonly group: string
  ended = false
  readonly #asker: Asking
  readonly #part: Part
  #chunk: SnapshotChunk | undefined
  #offset = 0

  constructor(asker: Asking, part: Part) {
    this.group = part.group
    this.#asker = asker
    this.#part = part
    this.#chunk = part.chunk
  }

  /** Whole entries. Throws `Failure` if the member is gone. */
  async next(): Promise<Uint8Array> {
    const chunk = this.#chunk ?? (await this.#ask(0))
    this.#chunk = undefined
    const { entries, count, total, of = 0 } = chunk
    const whole = of > entries.length ? await this.#longEntry(entries, of) : entries
    this.#offset += count
    this.ended = this.#offset >= total
    return whole
  }

  async #longEntry(first: Uint8Array, of: number): Promise<Uint8Array> {
    const whole = new Uint8Array(of)
    whole.set(first)
    for (let had = first.length; had < of; ) {
      const { entries } = await this.#ask(had)
      whole.set(entries, had)
      had += entries.length
    }
    return whole
  }

  async #ask(from: number): Promise<SnapshotChunk> {
    const { group, node, chunk } = this.#part
    const { capture, slot } = chunk
    const query = { type: 'group.rows', slot, capture, offset: this.#offset, from } as const
    for (let tries = 0; tries < mostTries; tries++) {
      const answer = await ask<SnapshotChunk | null>(this.#asker, node, group, query)
      if (answer?.capture === capture) return answer
      if (answer !== undefined) break
    }
    throw new Failure(`${node} no longer has its snapshot of ${group}: try again`)
  }
}

/** Undefined if there is no answer. */
export async function ask<Answer>(
  asker: Asking,
  node: NodeId,
  group: string,
  query: GroupQuery,
): Promise<Answer | undefined> {
  const answer = await asker.ask(frontDoor(node, group), query, answerMs)
  return answer.outcome === 'answered' ? (answer.result as Answer) : undefined
}
