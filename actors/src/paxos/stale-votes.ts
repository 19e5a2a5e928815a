/** [PX22] A vote of an earlier incarnation is stale: the voter has since lost its durable state. */
import type { NodeId } from '@synod/runtime/protocol'
import { type Incarnations, mergeIncarnations } from '../replicated/incarnations.ts'
import type { ProposerState } from './proposer-state.ts'

/** `reported`: the incarnation numbers that another voter knows. */
export function discardStaleVotes(state: ProposerState, reported: Incarnations | undefined): void {
  const lives = mergeIncarnations(state.lives, reported)
  if (lives === state.lives) return
  state.lives = lives
  const { phase } = state
  if (phase.name === 'scouting') {
    for (const [node, { life }] of phase.promises)
      if (isStaleVote(state, node, life)) phase.promises.delete(node)
  }
  if (phase.name === 'leading') {
    for (const { votes } of phase.commanders.values()) {
      for (const [node, life] of votes) if (isStaleVote(state, node, life)) votes.delete(node)
    }
  }
}

export function isStaleVote(state: ProposerState, node: NodeId, life: number): boolean {
  return life < (state.lives[node] ?? 0)
}
