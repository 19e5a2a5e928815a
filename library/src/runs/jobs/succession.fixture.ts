import { saga } from '../journal/definition.ts'
import type { Queue } from '../queues/model/definition.ts'
import { workflow } from '../workflows/model/definition.ts'
import { type Job, job } from './model/definition.ts'

export const kinds = ['job', 'saga', 'workflow'] as const

/** A type whose only call is `work`, with a short backoff. */
export function typeWith(
  kind: (typeof kinds)[number],
  work: (n: number) => unknown,
  queue?: Queue,
): Job<{ n: number }> {
  const options = { backoff: { initialMs: 200, maxMs: 400 }, queue }
  const call = ({ n }: { n: number }): unknown => work(n)
  if (kind === 'job') return job({ type: 'runs', ...options, run: call })
  if (kind === 'saga') return saga({ type: 'runs', steps: { work: { ...options, call } } }) as never
  return workflow({
    type: 'runs',
    run: (ctx, args: { n: number }) => ctx.step('work', () => call(args) as Promise<number>, options),
  }) as never
}
