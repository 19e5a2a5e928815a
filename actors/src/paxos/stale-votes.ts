/** [PX22] A vote of an earlier incarnation is stale: the voter has since lost its durable state. */
import type { NodeId } from '@synod/runtime/protocol'
import { type Lives, mergeLives } from '../replicated/incarnations.ts'
import type { ProposerState } from './proposer-state.ts'

/** `reported`: the incarnation numbers that another voter knows. */
export function noteLives(state: ProposerState, reported: Lives | undefined): void {
  const lives = mergeLives(state.lives, reported)
  if (lives === state.lives) return
  state.lives = lives
  const { phase } = state
  if (phase.name === 'scouting') {
    for (const [node, { life }] of phase.promises) if (isOver(state, node, life)) phase.promises.delete(node)
  }
  if (phase.name === 'leading') {
    for (const { votes } of phase.commanders.values()) {
      for (const [node, life] of votes) if (isOver(state, node, life)) votes.delete(node)
    }
  }
}

export function isOver(state: ProposerState, node: NodeId, life: number): boolean {
  return life < (state.lives[node] ?? 0)
}
