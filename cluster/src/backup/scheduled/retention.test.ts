import { expect, test } from 'vitest'
import { expiredInherited, inheritedBy, type LabeledFile, withoutBases } from './retention.ts'

const short = { keep: 1, everyMs: 10 }

/** The only backup of a timeline. */
function backup(id: string, parent: string, atMs: number, retention = short): LabeledFile {
  const timeline = { id, parent, forkedAtMs: atMs }
  return {
    file: id,
    atMs,
    bytes: 1,
    sequence: 1,
    begin: { cluster: 'shop', madeMs: atMs, map: {}, timeline, retention },
  }
}

test('[BU89] only ancestors expire, and never sooner than their writers intended', () => {
  const own = backup('c', 'b', 30)
  const others = [backup('b', 'a', 20), backup('drill', 'a', 11), backup('foreign', 'other', 0), own]
  const expiredWith = (first: LabeledFile, settings = short, corrupt: string[] = []): string[] =>
    expiredInherited(
      inheritedBy(own.begin.timeline, [...others, first]),
      [own],
      settings,
      new Set(corrupt),
    ).map(({ file }) => file)
  const first = backup('a', 'deleted', 10)
  expect(expiredWith(first)).toEqual(['a', 'b'])
  expect(expiredWith(first, { ...short, keep: 2 })).toEqual(['a'])
  expect(expiredWith(first, short, ['c'])).toEqual(['a'])
  expect(expiredWith(backup('a', 'deleted', 10, { ...short, keep: 7 }))).toEqual([])
  expect(expiredWith({ ...first, begin: { ...first.begin, retention: undefined } })).toEqual(['b'])
})

test('[BU102] a remaining delta keeps its whole chain', () => {
  const backup = (name: string, base?: string) => ({
    file: `s3://backups/${name}`,
    atMs: 0,
    bytes: 1,
    sequence: 1,
    base: base === undefined ? undefined : { name: base, segments: 1, depth: 1, fullBackupMs: 0 },
  })
  const candidates = [backup('a'), backup('b', 'a'), backup('c', 'a')]
  expect(withoutBases(candidates, [...candidates, backup('d', 'b')])).toEqual([backup('c', 'a')])
})
