import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { AnyActorType } from '@synod/runtime/protocol'
import { afterAll, expect, test } from 'vitest'
import { commit } from './commit.ts'
import { ownProtocol, whyUnfit } from './own-protocol.ts'
import { costs, judge, Unfit } from './verdict.ts'

const { type: impatient } = await ownProtocol(
  join(import.meta.dirname, '../../../library/examples/lab-commit.ts'),
)
const folder = mkdtempSync(join(tmpdir(), 'synod-lab-'))
afterAll(() => rmSync(folder, { recursive: true }))

/** Says what is wrong with the example after a change. */
function problem(change: Partial<AnyActorType>): string {
  try {
    costs(commit, { ...impatient, ...change })
  } catch (error) {
    if (error instanceof Unfit) return whyUnfit('mine.ts', error)
    throw error
  }
  throw new Error('nothing is wrong')
}

test('the example works when all goes well, and pays half when messages are late', () => {
  const { late } = commit.troubles
  expect(costs(commit, impatient).messages).toBe(6)
  expect(late && judge(commit, impatient, late).harm).toMatchObject({ words: 'partial commit', steps: 6 })
})

test('who never pays, or pays although one refuses, is refused', () => {
  expect(problem({ receive: () => {} })).toContain(
    'without faults, the shop ends with the step "new", not "paid"',
  )
  const receive: AnyActorType['receive'] = (state, event, out) => {
    if (state.step !== 'paid') for (const other of state.others) out.send(other, event.kind)
    state.step = 'paid'
  }
  expect(problem({ receive })).toContain('when the bank votes no, the shop ends with the step "paid"')
})

test('an actor that throws, one with a function in its state, and endless messages: the step and the remedy', () => {
  const throwing = problem({
    receive(state, event, out) {
      if (state.refuses) throw new Error('no money')
      impatient.receive(state, event, out)
    },
  })
  expect(throwing).toMatch(
    /^mine\.ts is not a working protocol: no money\n {3}1 {2}The shop asks the others to prepare\.\n/,
  )
  expect(throwing).toContain('The bank receives `prepare` from the shop')
  const start: AnyActorType['start'] = ({ config }) => ({ ...config, step: 'new', pay: () => {} })
  expect(problem({ start })).toContain('To fix it: keep only data in the state')
  const receive: AnyActorType['receive'] = (state, _event, out) => {
    for (const other of state.others) out.send(other, { type: 'hello' })
  }
  expect(problem({ receive })).toContain('To fix it: respond to each message at most once')
  expect(problem({ describe: () => ({}) })).toContain('To fix it: `describe` must return')
})

test('a file without a protocol, and a file that cannot be loaded', async () => {
  const file = join(folder, 'mine.ts')
  writeFileSync(file, 'export const mine = { type: "mine" }')
  await expect(ownProtocol(file)).rejects.toThrow(
    'exports no protocol; expected: export const mine = { type, ',
  )
  await expect(ownProtocol(join(folder, 'none.ts'))).rejects.toThrow('none.ts cannot be loaded')
})
