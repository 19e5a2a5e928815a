/** [FI4 to FI7] What a replica stores for the field indexes of a type, and what its counters say about the rows. */
import { hash32, type IndexDefinition, type IndexReader, type Tally } from '@synod/actors'
import type { Actor } from '../model/actors/definition.ts'
import { knownNames } from '../model/actors/pairs.ts'
import { holdsActor, isRow, type Row } from '../model/actors/row.ts'
import { stateVersionOf } from '../model/actors/row-encoding.ts'
import { stepsOf } from '../model/actors/steps.ts'
import { haveSameFields, type ResolvedFieldIndex } from '../model/indexes/field-index.ts'
import { lacksField } from '../model/indexes/field-values.ts'
import { coversType, type RowIndex, rowIndex } from '../model/indexes/row-index.ts'

/** What a query of a field index must know about all rows of its type. */
export interface StoredShape {
  /** The versions that the rows have. */
  readonly versions: readonly number[]
  /** Some entries come from a default other than null. */
  readonly usesDefaults?: true | undefined
}

/** Raw writes can give rows any number of versions. The highest ones have no record, so a query then reports them. */
const maxVersions = 100
const noTally: Tally = []

/** It has no name of the definition, so that renaming an index keeps it. */
export function fieldIndexName(type: string, fields: readonly string[], isMultiEntry: boolean): string {
  return `${type}${isMultiEntry ? '[]' : ''}(${fields.join(', ')})`
}

export function versionIndexName(type: string): string {
  return `${type}()`
}

/** It has no entries, and counts the actors of each version. */
export function versionIndex({ type }: Actor): IndexDefinition {
  const versionOf = (row: Row): number | undefined =>
    holdsActor(row) && isRow(row) ? stateVersionOf(row) : undefined
  const tally: RowIndex['tally'] = (_, row) => {
    const version = versionOf(row)
    return version === undefined ? undefined : [[String(version), 1]]
  }
  const definition = rowIndex({
    name: versionIndexName(type),
    version: 1,
    isUnchanged: (before, after) => versionOf(before) === versionOf(after),
    tally,
  })
  return { ...definition, covers: coversType(type) }
}

/** All that the entries of a pure field index depend on, apart from the rows. It is stored. */
interface Fingerprint {
  readonly kinds: string
  /** These two concern only the rows that lack a field. */
  readonly defaults: readonly number[]
  readonly pairs: number
  /** [SC15] It concerns only the rows that also list a pair with that field. */
  readonly names: number
}

const listsPair = 'paired'

/**
 * A field index that is not computed. For each field, it counts the rows that lack it. Only their entries depend on its default,
 * so a default that differs at each start, such as the current day, usually causes no rebuild.
 */
export function pureFieldIndex(
  name: string,
  actor: Actor,
  index: ResolvedFieldIndex,
  positionsOf: (row: string, kept: Row) => readonly string[],
): IndexDefinition {
  const { paths, defaultHashes, kinds } = index
  const entries: RowIndex['entries'] = (row, kept) => {
    const positions = positionsOf(row, kept)
    if (!holdsActor(kept) || !isRow(kept) || !paths.some(path => lacksField(kept, path)))
      return { positions, tally: noTally }
    const tally = paths.flatMap((path, at): Tally => {
      if (!lacksField(kept, path)) return []
      return kept.pairs?.some(pair => pair.includes(path[0]))
        ? [
            [String(at), 1],
            [listsPair, 1],
          ]
        : [[String(at), 1]]
    })
    return { positions, tally }
  }
  const pairs =
    actor.earlierDefaults?.history?.pairs.filter(pair => paths.some(([field]) => pair.includes(field))) ?? []
  const steps = stepsOf(actor).map(({ version, from, to }) => [version, from, to])
  const own: Fingerprint = {
    kinds: JSON.stringify(kinds),
    defaults: defaultHashes,
    pairs: pairs.length === 0 ? 0 : hash32(JSON.stringify([pairs, steps])),
    names: hash32(JSON.stringify([knownNames(actor).toSorted(), steps])),
  }
  const isUnchanged: RowIndex['isUnchanged'] = (before, after) => haveSameFields(index, before, after)
  return {
    ...rowIndex({ name, version: JSON.stringify(own), entries, isUnchanged }),
    covers: coversType(actor.type),
    accepts(stored, count) {
      // The fingerprint of a computed index with the same fields is a digest.
      if (count === undefined || !stored.startsWith('{')) return false
      const other: Fingerprint = JSON.parse(stored)
      return (
        other.kinds === own.kinds &&
        haveSameEntries(defaultHashes, other.defaults, count) &&
        (other.pairs === own.pairs || paths.every((_, at) => count(String(at)) === 0)) &&
        (other.names === own.names || count(listsPair) === 0)
      )
    },
  }
}

/** Whether two definitions with these hashes of their defaults give all rows the same entries. */
export function haveSameEntries(
  own: readonly number[],
  other: readonly number[],
  count: (counter: string) => number,
): boolean {
  // A function with the same ID sends no defaults, and treats an absent field as null.
  return own.every((hash, at) => hash === (other[at] ?? 0) || count(String(at)) === 0)
}

export function shapeOf(
  defaults: readonly unknown[],
  index: IndexReader,
  byVersion: IndexReader,
): StoredShape {
  const versions = byVersion.counterNames.map(Number)
  const usesDefaults =
    index.isPure && defaults.some((value, at) => value !== null && index.count(String(at)) > 0)
  return {
    versions: versions.sort((a, b) => a - b).slice(-maxVersions),
    ...(usesDefaults && { usesDefaults }),
  }
}
