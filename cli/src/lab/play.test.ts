import { assert } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { commit } from './commit.ts'
import { knowledgeOf } from './knowledge.ts'
import { Play } from './play.ts'
import { quorums } from './quorums.ts'
import { rescues } from './rescue.ts'
import { nameOf } from './step-text.ts'
import { judge } from './verdict.ts'

function played(protocol: string, trouble: string) {
  const type = commit.protocols[protocol]?.type
  const found = commit.troubles[trouble]
  assert(type !== undefined && found !== undefined, `${protocol} ${trouble}`)
  const play = new Play(commit, type, found)
  return { play, type, way: () => play.numbers(judge(commit, type, found).harm?.way ?? []) }
}

test('the shortest way to a trouble is a list of choices, and leads to the trouble', () => {
  const late = played('3pc', 'late')
  // If this list changes, links of this version lead elsewhere: give the lesson its next version.
  expect(late.way()).toEqual([0, 0, 0, 0, 0, 2, 4, 6, 8])
  expect(late.play.at(late.way())).toMatchObject({ steps: 9, harm: 'partial commit', choices: [] })
  const dies = played('2pc', 'dies')
  expect(dies.play.at(dies.way())).toMatchObject({ steps: 2, harm: 'the survivors block' })
  expect(late.play.at([0, 99])).toBeUndefined()
})

test('whoever takes any choices at all cannot break Paxos, and it ends', () => {
  const { play } = played('paxos', 'late')
  for (let seed = 1; seed <= 30; seed++) {
    let position = play.at([])
    for (const taken: number[] = []; position !== undefined && position.choices.length > 0; ) {
      // Time-outs come less often than messages, or nobody would ever finish.
      const arrivals = position.choices.filter(({ kind }) => kind === 'arrives').length
      const most = taken.length % 5 === 4 || arrivals === 0 ? position.choices.length : arrivals
      taken.push((seed * 7 + taken.length * seed * 13) % most)
      position = play.at(taken)
      expect(taken.length).toBeLessThan(200)
    }
    expect(position?.harm).toBeUndefined()
    expect(position?.isOver).toBe(true)
  }
})

test('what would have saved it was on its way, and was tried', () => {
  const { play, way } = played('3pc', 'late')
  const found = rescues(play, way())
  expect(
    found.map(({ step, choice }) => [step, choice.kind === 'arrives' && nameOf(choice.flight)]),
  ).toContainEqual([9, 'sure'])
})

test('a message that comes before another one would have saved it, too', () => {
  const { type } = quorums.protocols.one ?? {}
  const { late } = quorums.troubles
  assert(type !== undefined && late !== undefined, 'one and one')
  const play = new Play(quorums, type, late)
  const way = play.numbers(judge(quorums, type, late).harm?.way ?? [])
  expect(rescues(play, way)).toMatchObject([{ step: 2, choice: { kind: 'arrives', machine: 'second' } }])
})

test('a machine knows after a crash what is on its disk, and no more', () => {
  const { play, type, way } = played('3pc', 'late')
  const world = play.at(way().slice(0, 8))?.world
  assert(world !== undefined, 'eight steps')
  const stock = world.nodes[1]?.id
  expect(stock && knowledgeOf(commit, world, type, stock)).toEqual({
    onDisk: { step: 'ready' },
    inMemory: { asked: 'ready' },
  })
})
