/** Responds to the questions that other members and clients send to this member. */
import type { Request } from '@synod/runtime/protocol'
import type { Log } from '../../../node/logging/log.ts'
import type { DropReport } from '../../model/schedules/timer-pass.ts'
import type { Group } from '../groups.ts'
import { type AnswerPorts, answer } from './handlers.ts'
import { type Answered, type AnyQuestion, deskOf } from './server.ts'

export interface ResponderPorts extends AnswerPorts {
  readonly log: Log
  readonly drops?: { receive(report: DropReport): void }
  readonly onWorkerWanted?: (group: Group, type: string) => void
}

const replyTimeoutMs = 1_000

/** Never rejects. If the response is lost, the sender asks again. */
export async function respond(
  group: Group,
  question: AnyQuestion,
  request: Request,
  ports: ResponderPorts,
): Promise<void> {
  const response = await responseTo(group, question, ports).catch((error: unknown) => {
    ports.log('warn', 'a query of another process failed', { group: group.name, err: error })
    return undefined
  })
  const answered: Answered = { type: 'app.answered', request, answer: response }
  await ports.node.ask(deskOf(group.replica.node), answered, replyTimeoutMs)
}

async function responseTo(
  group: Group,
  question: AnyQuestion,
  ports: ResponderPorts,
): Promise<Answered['answer']> {
  const { feed, replica, offers } = group
  if (question.type === 'work' && question.wanted !== undefined)
    ports.onWorkerWanted?.(group, question.wanted)
  // Without `replicas`, `isHere` is true even before the replica has its rows.
  if (feed.point === 0 || !replica.members.includes(replica.node)) return undefined
  if (question.type !== 'work') return await answer(group, question, ports)
  if (replica.leads && 'dropped' in question) {
    ports.drops?.receive(question.dropped)
    return { items: [] }
  }
  if (replica.leads && question.limit > 0) return await offers.poll(question)
  offers.announce(question.types)
  return undefined
}
