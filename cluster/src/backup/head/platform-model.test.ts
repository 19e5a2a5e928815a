/**
 * An exhaustive search over the real decisions and phases, on a platform that starts a release before it stops the old one,
 * removes either of them at any time, and restarts only processes that exit. Each head operation is atomic here, because
 * `model.test.ts` covers their races. A writer counts as silent only when it has really stopped writing.
 */
import { expect, test } from 'vitest'
import { type Candidate, decide, withClaim, withPoint, withRelease, withSuccessor } from './decision.ts'
import { emptyHead, type Head } from './record.ts'
import { isTransition, nextPhase, type PhaseName } from './writer-phase.ts'

type Bug =
  | 'never ends'
  | 'a stale folder fails'
  | 'ends beside a live writer'
  | 'a recovery is a side timeline'

interface Process {
  readonly self: Candidate
  readonly phase: PhaseName | 'starting' | 'exited'
  /** One character for each write. `R` is the data of the recovery. */
  readonly data: string
}

interface World {
  readonly head: Head
  readonly processes: readonly Process[]
  /** What the platform and the clients may still do. */
  readonly left: { readonly deployments: number; readonly crashes: number; readonly writes: number }
  /** The writes that every later process must have, because they were stored or their process stopped cleanly. */
  readonly required: string
  readonly starts: number
}

const stored = (head: Head): string => head.point?.file ?? ''

function started(id: number, requests: readonly string[], folder?: Process): Process {
  const writer = {
    id: `p${id}`,
    hasPeers: false,
    timeoutMs: 1,
    allowsHandover: true,
    hasLease: true,
    requests,
  }
  if (folder !== undefined && !folder.self.isEmpty) {
    const { timeline } = folder.self.writer
    return { ...folder, phase: 'starting', self: { ...folder.self, writer: { ...writer, timeline } } }
  }
  const self = { writer, isEmpty: true, marks: [], formerWriters: [], role: undefined, verified: undefined }
  return { self, phase: 'starting', data: '' }
}

const isRunning = ({ processes }: World, id: string | undefined): boolean =>
  processes.some(({ self, phase }) => self.writer.id === id && phase !== 'exited')
const hasLiveWriter = (world: World): boolean => isRunning(world, world.head.writer?.id)

function actionOf(world: World, { self }: Process, bug?: Bug) {
  const isPlain = bug === 'a recovery is a side timeline'
  const writer = isPlain ? { ...self.writer, allowsHandover: false, hasLease: false } : self.writer
  return decide(world.head, { ...self, writer }, hasLiveWriter(world) ? 'active' : 'silent')
}

const serves = (world: World, process: Process, bug?: Bug): boolean =>
  ['serving', 'draining', 'offering'].includes(process.phase) &&
  ['hold', 'side'].includes(actionOf(world, process, bug))

function withStoredPoint(world: World, at: number): World {
  const process = world.processes[at] as Process
  const { self, data } = process
  const mark = { writer: self.writer.id, serial: data.length }
  const point = { file: data, segments: 0, atMs: 0, slots: {}, checksums: {} }
  return {
    ...world,
    head: withPoint(world.head, self.writer, mark, point),
    processes: world.processes.with(at, { ...process, self: { ...self, marks: [mark] } }),
    required: data,
  }
}

/** What a process, or the restart policy of the platform, does next. */
function step(world: World, at: number, bug?: Bug): World {
  const { head } = world
  const process = world.processes[at] as Process
  const { self, phase, data } = process
  const next = (own: Partial<Process>, from: World = world, changes: Partial<World> = {}): World => ({
    ...from,
    ...changes,
    processes: from.processes.with(at, { ...(from.processes[at] as Process), ...own }),
  })
  const action = actionOf(world, process, bug)
  if (phase === 'exited' || phase === 'ending')
    return next(started(world.starts, self.writer.requests, process), world, { starts: world.starts + 1 })
  if (action === 'claim') return { ...world, head: withClaim(head, self.writer) }
  if (phase === 'starting') {
    if (action === 'stale')
      return bug === 'a stale folder fails'
        ? world
        : next(started(Number(self.writer.id.slice(1)), self.writer.requests))
    if (action === 'wait') {
      const mayAsk = self.isEmpty && head.successor === undefined && head.writer?.timeline !== undefined
      return mayAsk ? { ...world, head: withSuccessor(head, self.writer) } : world
    }
    if (!self.isEmpty) return next({ phase: 'serving' })
    const isRecovery = self.writer.requests.some(request => !head.requests.includes(request))
    const writer = { ...self.writer, timeline: self.writer.id }
    const role = action === 'side' ? 'side' : 'current'
    const restored: Candidate = {
      ...self,
      writer,
      isEmpty: false,
      role,
      marks: role === 'side' ? [] : [head.mark],
    }
    return next({ phase: 'serving', data: isRecovery ? 'R' : stored(head), self: restored })
  }
  if (phase === 'draining') return next({ phase: 'offering' })
  if (phase === 'offering') {
    if (isRunning(world, head.successor?.id)) return next({ phase: 'flushing' })
    return next({ phase: 'serving' }, world, { head: withSuccessor(head, undefined) })
  }
  if (phase === 'flushing') {
    const flushed = withStoredPoint(world, at)
    return next({ phase: 'handedOver' }, flushed, { head: withRelease(flushed.head, true) })
  }
  if (
    phase === 'serving' &&
    action === 'hold' &&
    (head.timeline !== self.writer.timeline || stored(head) !== data)
  )
    return withStoredPoint(world, at)
  const following = nextPhase(phase, {
    claim: action === 'verify' ? 'unknown' : action,
    isDisplaced: action === 'stale' || action === 'wait',
    hasSuccessor: head.successor !== undefined,
    hasLiveWriter: bug !== 'ends beside a live writer' && hasLiveWriter(world),
    mayEnd: bug !== 'never ends',
  })
  expect(following === phase || isTransition(phase, following)).toBe(true)
  return next({ phase: following })
}

/** What the platform and the clients may do. They always leave one process. */
function* disturbances(world: World, bug?: Bug): Iterable<World> {
  const { processes, left, starts } = world
  if (left.deployments > 0 && processes.length === 1)
    for (const requests of [[], ['recovery']])
      yield {
        ...world,
        processes: [...processes, started(starts, requests)],
        left: { ...left, deployments: left.deployments - 1 },
        starts: starts + 1,
      }
  for (const [at, process] of processes.entries()) {
    if (left.writes > 0 && serves(world, process, bug)) {
      const written = { ...process, data: process.data + left.writes }
      yield { ...world, processes: processes.with(at, written), left: { ...left, writes: left.writes - 1 } }
    }
    if (left.crashes > 0) {
      const crashed: Process = { ...process, phase: 'exited' }
      yield { ...world, processes: processes.with(at, crashed), left: { ...left, crashes: left.crashes - 1 } }
    }
    if (processes.length === 1) continue
    const others = processes.toSpliced(at, 1)
    yield { ...world, processes: others }
    if (!serves(world, process, bug)) continue
    // A clean shutdown of a side timeline stores nothing that the next start would restore.
    const isSide = actionOf(world, process, bug) === 'side'
    const flushed = isSide ? { ...world, required: process.data } : withStoredPoint(world, at)
    yield { ...flushed, processes: others, head: isSide ? world.head : withRelease(flushed.head, true) }
  }
}

/** After the last disturbance, a process must serve from this round on. In a round, each process takes one step. */
const maxRounds = 14

function violationOf(start: World, bug?: Bug): string | undefined {
  const serving = (world: World) => world.processes.filter(process => serves(world, process, bug))
  if (serving(start).length > 1) return 'two processes serve'
  let world = start
  for (let round = 0; round < 2 * maxRounds; round++) {
    for (const at of world.processes.keys()) world = step(world, at, bug)
    if (round < maxRounds) continue
    const [process] = serving(world)
    if (process === undefined) return 'no process serves'
    const isRecovered = process.data.startsWith('R') && !start.required.startsWith('R')
    if (!isRecovered && !process.data.startsWith(start.required)) return 'a write was lost'
  }
  return undefined
}

function search(left: World['left'], bug?: Bug): { states: number; endings: number; violation?: string } {
  const open: World[] = [{ head: emptyHead, processes: [started(0, [])], left, required: '', starts: 1 }]
  const seen = new Set<string>()
  let endings = 0
  for (let world = open.pop(); world !== undefined; world = open.pop()) {
    const key = JSON.stringify({ ...world, head: { ...world.head, number: 0, renewed: 0 } })
    if (seen.has(key)) continue
    seen.add(key)
    if (world.processes.some(({ phase }) => phase === 'ending')) endings++
    const violation = violationOf(world, bug)
    if (violation !== undefined) return { states: seen.size, endings, violation }
    for (const at of world.processes.keys()) open.push(step(world, at, bug))
    open.push(...disturbances(world, bug))
  }
  return { states: seen.size, endings }
}

test.each([
  { deployments: 2, crashes: 0, writes: 1 },
  { deployments: 1, crashes: 1, writes: 2 },
])('[HD22, HD23, HD27] after any order of %j, one process serves with every stored write', left => {
  const { states, endings, violation } = search(left)
  expect(violation).toBeUndefined()
  expect(endings).toBeGreaterThan(0)
  console.log(`${states} states`)
})

test.each<[Bug, RegExp]>([
  ['never ends', /no process serves/],
  ['a stale folder fails', /no process serves/],
  ['ends beside a live writer', /no process serves/],
  ['a recovery is a side timeline', /two processes serve|lost/],
])('[HD22, HD23] the search finds the planted bug "%s"', (bug, violation) => {
  expect(search({ deployments: 1, crashes: 0, writes: 1 }, bug).violation).toMatch(violation)
})
