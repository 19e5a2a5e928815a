/** The definitions of the tracker's issues. */

import type { LooseActor, LooseState } from '../../library/src/data/queries/loose-types.fixture.ts'
import type * as current from '../../library/src/index.ts'

export type Schema = 'functions' | 'fields' | 'step'

export function issueOf(
  { actor, each, unique }: typeof current,
  schema: Schema,
  startNumber = 0,
): LooseActor {
  const functions = {
    assignee: (issue: LooseState) => issue.assignee ?? undefined,
    number: unique((issue: { project: string; number: number }) => [issue.project, issue.number]),
    label: each((issue: { labels: string[] }) => issue.labels),
    created: (issue: LooseState) => issue.createdAt,
    seen: (issue: LooseState) => issue.seenAt,
    estimate: (issue: LooseState) => issue.estimate,
  }
  const fields = () => ({
    assignee: 'assignee',
    number: unique(['project', 'number']),
    label: each('labels'),
    created: 'createdAt',
    seen: 'seenAt',
    estimate: 'estimate',
  })
  const toMinutes = {
    from: ['estimate'],
    to: ['estimate'],
    run: ({ estimate }: { estimate: number }) => ({ estimate: 60 * estimate }),
  }
  return actor({
    type: 'issues',
    state: () => ({
      project: 'p',
      number: 0,
      assignee: null,
      labels: [],
      estimate: 0,
      createdAt: new Date(),
      seenAt: Math.floor(Date.now() / 1000) + startNumber,
    }),
    index: schema === 'functions' ? functions : fields(),
    ...(schema === 'step' && { migrations: { 2: toMinutes } }),
  } as never) as unknown as LooseActor
}
