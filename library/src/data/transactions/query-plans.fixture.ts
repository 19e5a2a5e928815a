/** Random transactions with queries, and their execution through the library. */

import type { Random } from '@synod/runtime/simulation'
import type { Transaction } from '../../index.ts'
import { actor, each, RecordNotFound, range, unique } from '../../index.ts'

export interface Item {
  readonly rank: number
  readonly tags: readonly number[]
  /** Zero is exempt from the constraint. */
  readonly serial: number
  /** Not indexed, and different in each write. */
  readonly note: number
}

export const initialItem: Item = { rank: 0, tags: [], serial: 0, note: 0 }
const common = { type: 'items', state: (): Item => ({ rank: 0, tags: [], serial: 0, note: 0 }) }
const Current = actor({
  ...common,
  index: {
    rank: item => item.rank,
    tag: each(item => item.tags),
    serial: unique(item => item.serial || undefined),
  },
})

/** Three deployments of one type. `other` has another function for `rank`, and `old` has no index. */
export const codes = {
  current: Current,
  other: actor({
    ...common,
    indexVersions: { rank: 2 },
    index: {
      rank: item => 5 - item.rank,
      tag: each(item => item.tags),
      serial: unique(item => item.serial || undefined),
    },
  }) as typeof Current,
  old: actor(common) as unknown as typeof Current,
}
export type Code = keyof typeof codes

/** With `replicas`, they lie in three groups. */
export const keys: readonly string[] = ['0', '6', 'c'].flatMap(group =>
  ['a', 'b', 'c'].map(name => `${group}0000000~/${name}`),
)

export type Source =
  | { readonly prefix: string }
  | { readonly index: 'rank' | 'tag' | 'serial'; readonly match: number | { gte: number; lt: number } }

export type Step =
  /** `pages`: how often it follows the cursor, plus one. */
  | {
      readonly op: 'page'
      readonly source: Source
      readonly options: { readonly limit: number; readonly offset: number; readonly reverse: boolean }
      readonly pages: number
    }
  | { readonly op: 'count'; readonly source: Source }
  | { readonly op: 'get' | 'delete'; readonly key: string }
  /** `put` creates a missing actor, and `update` ignores it. */
  | { readonly op: 'put' | 'update'; readonly key: string; readonly fields: Partial<Item> }
  /** Changes any actor with this rank, if there is one. */
  | { readonly op: 'take'; readonly rank: number; readonly fields: Partial<Item> }
  /** Throws if the previous step has found something, or nothing. */
  | { readonly op: 'throwIf'; readonly isFound: boolean }

/** What a step has returned: entries as `key note`, a count, a note, a key, or whether the actor existed. */
export type Observation = readonly string[] | number | string | boolean | null

/** The error of `throwIf`. */
export class Declined extends Error {}

export function isFound(observation: Observation | undefined): boolean {
  return Array.isArray(observation) ? observation.length > 0 : Boolean(observation)
}

export class Planner {
  readonly #random: Random
  #notes = 0

  constructor(random: Random) {
    this.#random = random
  }

  key(): string {
    return this.#random.pick(keys)
  }

  fields(): Partial<Item> {
    const random = this.#random
    return {
      note: ++this.#notes,
      ...(random.chance(0.5) && { rank: random.integer(0, 5) }),
      ...(random.chance(0.3) && { tags: [0, 1, 2, 3, 4, 5].filter(() => random.chance(0.3)) }),
      ...(random.chance(0.3) && { serial: random.integer(0, 3) }),
    }
  }

  write(key: string = this.key()): Step {
    return this.#random.chance(0.25) ? { op: 'delete', key } : { op: 'put', key, fields: this.fields() }
  }

  /** A step that is one method call, and so needs no transaction. */
  call(key: string): Step {
    return this.#random.chance(0.2) ? { op: 'delete', key } : { op: 'update', key, fields: this.fields() }
  }

  /** [TB22] Several of these usually have different actors, and sometimes the same value. */
  uniqueWrite(): Step {
    return {
      op: 'update',
      key: this.key(),
      fields: { note: ++this.#notes, serial: this.#random.integer(1, 5) },
    }
  }

  transaction(code: Code): Step[] {
    const random = this.#random
    const step = (): Step[] => {
      const kind = random.next()
      if (kind < 0.35) return [this.write()]
      if (kind < 0.4) return [{ op: 'get', key: this.key() }]
      const read: Step =
        kind < 0.5 && code !== 'old'
          ? { op: 'take', rank: random.integer(0, 5), fields: this.fields() }
          : this.#query(code)
      return random.chance(0.15) ? [read, { op: 'throwIf', isFound: random.chance(0.5) }] : [read]
    }
    const steps = Array.from({ length: random.integer(1, 3) }, step).flat()
    return random.chance(0.5) ? [...steps, this.write()] : steps
  }

  #query(code: Code): Step {
    const random = this.#random
    const gte = random.integer(0, 4)
    const source: Source =
      code === 'old' || random.chance(0.2)
        ? { prefix: random.pick(['', this.key().slice(0, -1)]) }
        : {
            index: random.pick(['rank', 'rank', 'tag', 'serial'] as const),
            match: random.chance(0.2) ? gte : range({ gte, lt: gte + random.integer(1, 5) }),
          }
    if (random.chance(0.35)) return { op: 'count', source }
    const options = {
      limit: random.pick([1, 2, 3, 50]),
      offset: random.pick([0, 0, 1, 2]),
      reverse: random.chance(0.4),
    }
    return { op: 'page', source, options, pages: random.pick([1, 1, 2]) }
  }
}

/** Adds the result of each step to `seen`, so that the results before an error are known too. */
export async function perform(
  tx: Transaction,
  code: Code,
  steps: readonly Step[],
  seen: Observation[],
): Promise<void> {
  for (const step of steps) seen.push(await performStep(tx, codes[code], step, seen.at(-1)))
}

async function performStep(
  tx: Transaction,
  type: typeof Current,
  step: Step,
  previous: Observation | undefined,
): Promise<Observation> {
  switch (step.op) {
    case 'page': {
      const { source, options } = step
      const read = (paging: object) =>
        'prefix' in source
          ? tx.list(type, source.prefix, paging)
          : tx.find(type, source.index, source.match, paging)
      const first = await read(options)
      const { limit, reverse } = options
      const second = step.pages > 1 && first.next ? await read({ limit, reverse, after: first.next }) : []
      return [...first, ...second].map(({ key, state }) => `${key} ${state.note}`)
    }
    case 'count': {
      const { source } = step
      return 'prefix' in source ? tx.count(type, source.prefix) : tx.count(type, source.index, source.match)
    }
    case 'get':
      return (await tx.get(type, step.key).get())?.note ?? null
    case 'delete':
      return tx.get(type, step.key).delete()
    case 'put': {
      const item = tx.get(type, step.key)
      // A query and a method must agree on a row.
      const exists = await tx.exists(type, step.key)
      const before = await item.get()
      await (exists ? item.update(step.fields) : item.create(step.fields))
      return before?.note ?? null
    }
    case 'update':
      return tx
        .get(type, step.key)
        .update(step.fields)
        .then(
          () => true,
          (error: unknown) => (error instanceof RecordNotFound ? false : Promise.reject(error)),
        )
    case 'take': {
      const taken = await tx.take(type, 'rank', step.rank, { validate: true })
      await taken?.update(step.fields)
      return taken?.key ?? null
    }
    case 'throwIf':
      if (isFound(previous) === step.isFound) throw new Declined()
      return null
  }
}
