/**
 * Where the questions of other processes arrive: an actor of the node, which saves nothing. It hands each question to the
 * application, and gets the answer later. Long answers wait here, and are fetched in portions.
 */
import { sizeOf } from '@synod/actors'
import {
  type ActorType,
  type Address,
  address,
  type Json,
  type NodeId,
  type Placement,
  type Request,
} from '@synod/runtime/protocol'
import type { WorkAnswer, WorkQuestion } from './client-protocol.ts'
import type { AnyAnswer, Question } from './protocol.ts'

export type AnyQuestion = Question | WorkQuestion

export type Asked =
  | { readonly type: 'app.question'; readonly group: string; readonly question: AnyQuestion }
  | ({ readonly type: 'app.more' } & Rest)

/** From the application to the desk of its own node. `answer` undefined: another member must be asked. */
export interface Answered {
  readonly type: 'app.answered'
  readonly request: Request
  readonly answer: AnyAnswer | WorkAnswer | undefined
}

interface Rest {
  readonly id: number
  readonly from: number
}

/** A desk replies with this, or with null. */
export interface Portion {
  /** Without its items. Only in the first portion. */
  readonly answer?: object
  readonly items: readonly unknown[]
  readonly rest: Rest | undefined
}

export type OnQuestion = (group: string, question: AnyQuestion, request: Request) => void

interface Desk {
  readonly onQuestion: OnQuestion
  readonly long: Map<number, readonly unknown[]>
}

const portionBytes = 1 << 20
/** [CN31] Enough for a portion at 1 Mbit/s. */
export const maxPortionMs = 15_000
/** How many long answers wait, and how long for the next request. They share their rows with the replica. */
const longLimits = { answers: 100, waitMs: maxPortionMs } as const

const desk: ActorType<Desk, Asked | Answered, OnQuestion> = {
  type: 'questions',
  start: ({ config }) => ({ onQuestion: config, long: new Map() }),
  receive({ onQuestion, long }, event, out) {
    if (event.kind === 'timer') long.delete(Number(event.name))
    if (event.kind !== 'request') return
    const { message, request } = event
    const portion = (items: readonly unknown[], { id, from }: Rest): Portion | null => {
      const to = endOfPortion(items, from)
      long.delete(id)
      if (to === items.length) return { items: items.slice(from), rest: undefined }
      if (long.size >= longLimits.answers) return null
      long.set(id, items)
      out.setTimer(`${id}`, longLimits.waitMs)
      return { items: items.slice(from, to), rest: { id, from: to } }
    }
    if (message.type === 'app.question') onQuestion(message.group, message.question, request)
    else if (message.type === 'app.more') {
      const items = long.get(message.id)
      out.reply(request, items === undefined ? null : portion(items, message))
    } else if (message.type === 'app.answered') {
      const { items = [], ...answer }: { readonly items?: readonly unknown[] } = (message.answer ??
        {}) as object
      // A number of an earlier life of this node must find nothing.
      const first = message.answer && portion(items, { id: out.random(), from: 0 })
      out.reply(message.request, first ? { ...first, answer } : null)
      out.reply(request, null)
    } else out.reply(request, null)
  },
  describe: ({ long }) => ({ long: long.size }),
}

function endOfPortion(items: readonly unknown[], from: number): number {
  let to = from
  for (let bytes = 0; to < items.length && bytes < portionBytes; to++) bytes += sizeOf(items[to] as Json)
  return to
}

export function remoteServer(onQuestion: OnQuestion): Placement {
  return { type: desk, name: 'main', config: onQuestion }
}

export function deskOf(node: NodeId): Address {
  return address(node, desk.type, 'main')
}
