import { expect, test } from 'vitest'
import { at } from '../replicated/group.fixture.ts'
import { decided, list, proposer, type Replica, slot, tell } from './replica.fixture.ts'

const client = at('n3', 'learner')

/** Has applied the first slot, and leads. */
function leading(): Replica {
  const replica = list()
  tell(replica, { type: 'log.lead', term: '1.n1', slot: 1 }, proposer)
  decided(replica, 1, [slot()])
  return replica
}

function askForCut(replica: Replica, cut: number) {
  const asked = replica.request({ type: 'group.cut', cut } as never)
  const side = replica.state.side?.id ?? 0
  const { chosen } = replica.state
  return {
    asked,
    side,
    confirm: () => tell(replica, { type: 'log.confirmed', side, tokens: [-1], chosen }, proposer),
  }
}

/** The marks of the answers to an append. */
function marks(replica: Replica, id: string, mark?: number): unknown[] {
  const append = { type: 'append', id, client, ...(mark !== undefined && { cut: mark }) }
  tell(replica, append, client)
  const { sent } = decided(replica, replica.state.host.applied + 1, [slot(id)])
  return sent.flatMap(({ message }) => {
    const { type, cut } = message as { readonly type: string; readonly cut?: number }
    return type === 'appended' ? [cut] : []
  })
}

test('[RP9] a leader takes part with the slot that it has applied, and marks what it sends from then on', () => {
  const replica = leading()
  expect(marks(replica, 'a')).toEqual([undefined])
  const { side, confirm } = askForCut(replica, 5)
  expect(marks(replica, 'b')).toEqual([5])
  expect(confirm().replies).toMatchObject([{ result: { cut: 5, slot: 2, side } }])
  replica.advance(10_000)
  expect(marks(replica, 'c')).toEqual([undefined])
})

test('[RP9] a marked message makes it take part first; an older cut changes nothing', () => {
  const replica = leading()
  expect(marks(replica, 'a', 7)).toEqual([7])
  expect(marks(replica, 'b', 6)).toEqual([7])
  expect(askForCut(replica, 0).confirm().replies).toMatchObject([{ result: { cut: 7, slot: 1 } }])
})

test('[RP10] a leader answers once it has confirmed that it still leads, and the next one knows no cut', () => {
  const replica = leading()
  const { asked } = askForCut(replica, 3)
  expect(asked.replies).toEqual([])
  const lost = tell(replica, { type: 'log.follow', term: '2.n2', votes: true }, proposer)
  expect(lost.replies).toMatchObject([{ result: { leader: null } }])
  expect(replica.request({ type: 'group.cut', cut: 3 } as never).replies).toMatchObject([
    { result: { leader: null } },
  ])
  tell(replica, { type: 'log.lead', term: '3.n1', slot: 1 }, proposer)
  expect(askForCut(replica, 0).confirm().replies).toMatchObject([{ result: { cut: 0 } }])
})
