/** [FI4 to FI7] What a replica stores for the field indexes of a type, and what its counters say about the rows. */
import type { IndexDefinition, IndexReader, Tally } from '@synod/actors'
import type { Actor } from '../model/actors/definition.ts'
import { holdsActor, isRow, type Row } from '../model/actors/row.ts'
import { stateVersionOf } from '../model/actors/row-encoding.ts'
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

/**
 * A field index that is not computed. For each field, it counts the rows that lack it. Only their entries depend on its default,
 * so a default that differs at each start, such as the current day, usually causes no rebuild.
 */
export function pureFieldIndex(
  name: string,
  type: string,
  index: ResolvedFieldIndex,
  positionsOf: (row: string, kept: Row) => readonly string[],
): IndexDefinition {
  const { paths, defaultHashes } = index
  const entries: RowIndex['entries'] = (row, kept) => {
    const positions = positionsOf(row, kept)
    if (!holdsActor(kept) || !isRow(kept) || !paths.some(path => lacksField(kept, path)))
      return { positions, tally: noTally }
    return {
      positions,
      tally: paths.flatMap((path, at): Tally => (lacksField(kept, path) ? [[String(at), 1]] : [])),
    }
  }
  const isUnchanged: RowIndex['isUnchanged'] = (before, after) => haveSameFields(index, before, after)
  return {
    ...rowIndex({ name, version: JSON.stringify(defaultHashes), entries, isUnchanged }),
    covers: coversType(type),
    // The fingerprint of a computed index with the same fields is a digest, not a list.
    accepts: (stored, count) =>
      count !== undefined &&
      stored.startsWith('[') &&
      haveSameEntries(defaultHashes, JSON.parse(stored), count),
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
