/** A snapshot that overtakes the log, with restarts in between. */
import { address, nodeId } from '@synod/runtime/protocol'
import { startActor } from '@synod/runtime/testing'
import { expect, test } from 'vitest'
import { batch, groupOf, sent } from '../replicated/group.fixture.ts'
import { vrLog } from './log.ts'
import { storedValues } from './log-state.ts'

const actor = (node: string, type: string) => address(nodeId(node), type, 'g')

/** n2 has four uncommitted entries of view 1. It is copying two entries from view 3 when a later snapshot arrives. */
function overtaken(slot: number) {
  const log = startActor(vrLog, groupOf(3), {}, { self: actor('n2', 'vr-log'), incarnation: '1-a' })
  for (const op of [1, 2, 3, 4])
    log.message(actor('n1', 'vr-primary'), { type: 'prepareOp', view: 1, op, commit: 0, value: batch('old') })
  log.message(actor('n3', 'vr-primary'), { type: 'startView', view: 3, op: 2, commit: 0, round: 1 })
  log.message(actor('n2', 'learner'), { type: 'replay', from: slot + 1, flushed: slot })
  return log
}

test.each([3, 9])('[VR11] a delayed startView does not truncate below a snapshot of slot %i', slot => {
  const log = overtaken(slot)
  log.restart()
  log.message(actor('n3', 'vr-primary'), { type: 'startView', view: 3, op: 2, commit: 0, round: 1 })
  expect(log.describe()).toMatchObject({ status: 'normal', base: slot, commit: slot, op: slot })
  expect(storedValues(log.rows, slot)).toEqual([])
})

test('[VR11] entries of an earlier view that follow a snapshot are neither committed nor acknowledged', () => {
  const log = overtaken(1)
  log.restart()
  const effects = log.message(actor('n3', 'vr-primary'), {
    type: 'commit',
    view: 3,
    op: 4,
    commit: 4,
    round: 2,
  })
  expect(sent(effects, 'commitOk')).toMatchObject([{ message: { op: 0 } }])
  expect(log.describe()).toMatchObject({ status: 'view-change', commit: 1 })
})

test('[VR11] [PX40] evicted entries are replayed from their rows, also after a restart', () => {
  const config = groupOf(3, { maxResidentBytes: 0 })
  const log = startActor(vrLog, config, {}, { self: actor('n2', 'vr-log'), incarnation: '1-a' })
  for (const op of [1, 2, 3])
    log.message(actor('n1', 'vr-primary'), {
      type: 'prepareOp',
      view: 1,
      op,
      commit: op - 1,
      value: batch(op),
    })
  log.message(actor('n2', 'learner'), { type: 'flushed', slot: 0 })
  for (const restarts of [false, true]) {
    if (restarts) log.restart()
    expect([...log.state.entries.keys()]).toEqual([3])
    const effects = log.message(actor('n2', 'learner'), { type: 'replay', from: 1, flushed: 0 })
    expect(sent(effects, 'log.decided')).toMatchObject([{ message: { values: [batch(1), batch(2)] } }])
  }
})
