/**
 * An exhaustive search over the real decisions. Processes start empty, with a restore request, or from a copy of another's
 * folder. Each can pause or crash between any two requests, every wait may time out, and only the newest record is kept.
 */
import { expect, test } from 'vitest'
import { type Candidate, decide, isNewRequest, withClaim, withPoint } from './decision.ts'
import { emptyHead, type Head } from './record.ts'

type Bug = 'no listing' | 'no folder check' | 'fulfilled by the claim'

interface Process {
  readonly self: Candidate
  /** One character for each write. `R` is the backup that the request restores. */
  readonly data: string
  readonly view: Head
  /** A record that was created, and awaits the listing. */
  readonly created?: Head | undefined
}

interface World {
  readonly head: Head
  readonly processes: readonly Process[]
  /** The data of each point that was reported as stored. */
  readonly stored: readonly string[]
  readonly writes: number
  readonly replacements: number
}

interface Bounds {
  readonly starts: number
  readonly records: number
  readonly writes: number
}

const dataOf = (head: Head): string => head.point?.file ?? ''

function* starts({ head, processes }: World): Iterable<Process> {
  const writer = { id: `p${processes.length}`, hasPeers: false, timeoutMs: 1, allowsHandover: false }
  const empty = { isEmpty: true, marks: [], formerWriters: [], role: undefined, verified: undefined }
  for (const requests of [[], ['r']])
    yield { self: { ...empty, writer: { ...writer, requests } }, data: '', view: head }
  for (const { self, data } of processes)
    if (!self.isEmpty) yield { self: { ...self, writer: { ...self.writer, ...writer } }, data, view: head }
}

function step(world: World, at: number, bounds: Bounds, bug?: Bug): World | undefined {
  const { head } = world
  const process = world.processes[at] as Process
  const { self, view, created } = process
  const next = (own: Partial<Process>, changes: Partial<World> = {}): World => ({
    ...world,
    ...changes,
    processes: world.processes.with(at, { ...process, created: undefined, ...own }),
  })
  if (created !== undefined) {
    if (created.number !== head.number && bug !== 'no listing') return next({ view: head })
    if (!self.isEmpty) {
      const stored = created.mark === view.mark ? world.stored : [...world.stored, process.data].sort()
      return next({ view: created }, { stored })
    }
    const writer = { ...self.writer, timeline: self.writer.id }
    return next({
      view: created,
      data: isNewRequest(writer.requests, view.requests) ? 'R' : dataOf(view),
      self: { ...self, writer, isEmpty: false, role: 'current', marks: [view.mark] },
    })
  }
  const create = (record: Head, own: Partial<Process> = {}, writes = world.writes): World | undefined => {
    if (record.number > bounds.records || writes > bounds.writes) return undefined
    if (record.number === head.number) return next({ ...own, view: head }, { writes })
    const newest = record.number > head.number ? record : head
    const replacements = world.replacements + (dataOf(newest).startsWith(dataOf(head)) ? 0 : 1)
    return next({ ...own, created: record }, { head: newest, writes, replacements })
  }
  const trusts = bug === 'no folder check' && view.timeline === self.writer.timeline
  const action = decide(view, trusts ? { ...self, marks: [view.mark] } : self, 'silent')
  if (action === 'claim') {
    const requests = bug === 'fulfilled by the claim' ? self.writer.requests : view.requests
    return create({ ...withClaim(view, self.writer), requests })
  }
  if (action !== 'hold') return next({ view: head })
  const data = process.data + world.writes
  const mark = { writer: self.writer.id, serial: data.length }
  const point = { file: data, segments: 0, atMs: 0, slots: {}, checksums: {} }
  return create(
    withPoint(view, self.writer, mark, point),
    { data, self: { ...self, marks: [view.mark, mark] } },
    world.writes + 1,
  )
}

function violationOf({ head, stored, replacements }: World): string | undefined {
  const current = dataOf(head)
  const isRestored = current.startsWith('R')
  if (head.requests.includes('r') && !isRestored) return 'a request was skipped'
  const isLost = stored.some(data => !current.startsWith(data) && (data.startsWith('R') || !isRestored))
  if (isLost) return 'a stored write was lost'
  return replacements > (isRestored ? 1 : 0) ? 'the history was replaced' : undefined
}

function search(bounds: Bounds, bug?: Bug): { states: number; replaced: number; violation?: string } {
  const open: World[] = [{ head: emptyHead, processes: [], stored: [], writes: 0, replacements: 0 }]
  const seen = new Set<string>()
  const keyOf = (head?: Head) =>
    head && [head.number, head.writer?.id, head.mark, dataOf(head), head.requests]
  let replaced = 0
  for (let world = open.pop(); world !== undefined; world = open.pop()) {
    const { head, processes } = world
    const folders = processes.map(({ self, data, view, created }) => [
      self.marks,
      self.writer.timeline,
      self.writer.requests,
      data,
      keyOf(view),
      keyOf(created),
    ])
    const key = JSON.stringify({ ...world, head: keyOf(head), processes: folders })
    if (seen.has(key)) continue
    seen.add(key)
    replaced += world.replacements
    const violation = violationOf(world)
    if (violation !== undefined) return { states: seen.size, replaced, violation }
    if (processes.length < bounds.starts)
      for (const process of starts(world)) open.push({ ...world, processes: [...processes, process] })
    for (const at of processes.keys()) open.push(step(world, at, bounds, bug) ?? world)
  }
  return { states: seen.size, replaced }
}

test.each([
  { starts: 2, records: 7, writes: 4 },
  { starts: 3, records: 5, writes: 2 },
])(
  '[HD1, HD2, HD5, HD6] no order of $starts starts and $records records loses a write or repeats a request',
  bounds => {
    const { states, replaced, violation } = search(bounds)
    expect(violation).toBeUndefined()
    expect(replaced).toBeGreaterThan(0)
    console.log(`${states} states`)
  },
)

test.each<[Bug, RegExp]>([
  ['no listing', /lost/],
  ['no folder check', /lost|replaced/],
  ['fulfilled by the claim', /skipped/],
])('[HD7, HD9] the search finds the planted bug "%s"', (bug, violation) => {
  expect(search({ starts: 2, records: 5, writes: 3 }, bug).violation).toMatch(violation)
})
