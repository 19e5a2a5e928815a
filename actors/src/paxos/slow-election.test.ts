/** Elections whose first phase takes longer than the election timeout, in virtual time. */
import { nodeId } from '@synod/runtime/protocol'
import { Simulation } from '@synod/runtime/simulation'
import { describe, expect, test } from 'vitest'
import { listMachine } from '../replica/list-machine.fixture.ts'
import { groupActors } from '../replications.ts'

const members = ['n1', 'n2', 'n3'].map(nodeId)
const preferred = nodeId('n1')

/** A group that its preferred member leads. */
function running(seed: number) {
  const notes: { readonly name: string; readonly node: string | undefined }[] = []
  const sim = new Simulation({
    seed,
    nodes: members,
    observer: { note: (actor, name) => notes.push({ name, node: actor.split('/')[0] }) },
  })
  const group = { group: 'g', protocol: 'paxos', members, preferred }
  for (const node of members) for (const actor of groupActors({ group }, listMachine)) sim.place(node, actor)
  sim.run(1_000)
  return {
    sim,
    delay(delayMs: number, messageTypes = ['prepare', 'accept']) {
      const rule = { action: 'delay', probability: 1, delayMs, jitterMs: 0, seed } as const
      for (const messageType of messageTypes)
        sim.network.faults.add({ ...rule, id: messageType, messageType })
    },
    /** Runs until the next note of this name, and returns its node. */
    next(name: string, maxMs: number) {
      notes.length = 0
      const find = () => notes.find(note => note.name === name)
      sim.run(() => find() !== undefined, { maxMs, awaited: `the note "${name}"` })
      return find()?.node
    },
  }
}

describe.each([1, 2, 3, 4, 5])('seed %i', seed => {
  test('[PX68] scouts do not preempt each other while their prepare is delayed', () => {
    const { sim, delay, next } = running(seed)
    delay(1_500)
    sim.crash(preferred)
    expect(next('leads', 10_000)).not.toBe(preferred)
  })

  test.each([250, 700])('[PX70] a leader is elected if a pre-vote takes %i ms each way', delayMs => {
    const { sim, delay, next } = running(seed)
    delay(delayMs, ['preVote', 'preVoted'])
    sim.crash(preferred)
    expect(next('leads', 2 * delayMs + 1_500)).not.toBe(preferred)
  })

  test.each([900, 1_500])('[PX68, PX69] a transfer takes one ballot if prepare takes %i ms', delayMs => {
    const { sim, delay, next } = running(seed)
    sim.crash(preferred)
    next('leads', 2_000)
    delay(delayMs)
    sim.restart(preferred)
    next('hands over', 10_000)
    expect(next('leads', delayMs + 100)).toBe(preferred)
  })
})
