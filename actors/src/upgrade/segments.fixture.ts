/** Writes the rows in which 0.2.0 stores the applied state. It deliberately shares no code with their reader. */
import { encode } from '@synod/runtime/protocol'
import { TestRows } from '@synod/runtime/testing'

/** An entry without a value is a deletion. */
export type Segment = readonly (readonly [key: string, value?: unknown])[]

export const position = { applied: 7, index: 9, timeMs: 5, digest: 77 } as const

/** The segments belong to generation 2, and are numbered from 100, as after a sweep. */
export function segmentRows(segments: readonly Segment[]): TestRows {
  const rows = new TestRows({ state: { generation: 2, ...position, segments: 100 + segments.length } })
  for (const [at, segment] of segments.entries()) saveSegment(rows, 2, 100 + at, segment)
  return rows
}

export function saveSegment(rows: TestRows, generation: number, number: number, segment: Segment): void {
  const parts = segment.map(([key, value]) => {
    const prefix = key.startsWith('t/') ? 't/' : ''
    const name = key.slice(prefix.length)
    return value === undefined ? [prefix, [], [name]] : [prefix, [name, value], []]
  })
  rows.save(`seg${generation}/${String(number).padStart(12, '0')}`, encode(parts))
}
