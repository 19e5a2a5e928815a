import { join } from 'node:path'
import { rowKey } from '../../cluster/src/app/model/actors/keys.ts'
import { sagaState } from '../../cluster/src/app/model/sagas/journal.ts'
import { decodeJournal } from '../../cluster/src/app/model/sagas/journal-format.ts'
import { removeFolder } from '../../cluster/src/launcher/temp-resources.ts'
import { count } from '../figures/figure.ts'
import { latencyRatio, percentile, type Value } from '../figures/value.ts'
import { scratchFolder } from '../harness/cleanup.ts'
import type { Processes } from '../harness/processes.ts'
import { accountKey, templateKey } from '../size/accounts.ts'
import { type Copies, type Row, writeCopies } from '../size/seed.ts'
import type { Member } from './member.ts'
import { withMembers } from './members.ts'

const heapMb = 256

/** The clusters run one after the other, so that background work for the backlog cannot slow the baseline too. */
export async function benchBacklog({
  waiting,
  seconds,
  warmUp,
}: Readonly<Record<'waiting' | 'seconds' | 'warmUp', number>>): Promise<{ values: Value[] }> {
  const folder = scratchFolder('backlog')
  const [template, restore] = [join(folder, 'template.synod'), join(folder, 'seed.synod')]
  const measure = (members: Processes<Member>): Promise<number[]> =>
    probe(members, warmUp).then(() => probe(members, seconds))
  const baseline = await withMembers({ heapMb }, async members => {
    const delays = await measure(members)
    await members.call(0, 'writeTemplate', template)
    return delays
  })
  const startMs = performance.now()
  await writeCopies(template, restore, waiting, row => copiesOf(row, waiting))
  const values = await withMembers({ heapMb, restore }, async (members): Promise<Value[]> => {
    const loaded = Math.min(...(await members.callAll('backlog')))
    if (loaded < waiting) throw new Error(`the queue has ${loaded} jobs instead of ${waiting}`)
    const loadSeconds = (performance.now() - startMs) / 1_000
    const delays = await measure(members)
    const compare = (share: number, maxRatio?: number): Value =>
      latencyRatio(
        `start behind ${count(waiting)} jobs, p${100 * share}`,
        percentile(delays, share),
        { name: 'no waiting jobs', ms: percentile(baseline, share) },
        maxRatio,
      )
    const peakRssBytes = Math.max(...(await members.callAll('peakRssBytes')))
    return [
      compare(0.5, 2),
      compare(0.99),
      { what: 'generating and loading the jobs', ours: loadSeconds, unit: 's' },
      { what: `peak RSS with a ${heapMb} MB heap`, ours: peakRssBytes / 1e6, unit: 'MB' },
    ]
  })
  removeFolder(folder)
  return { values }
}

/** One job at a time, from each member in turn. */
async function probe(members: Processes<Member>, seconds: number): Promise<number[]> {
  const delays: number[] = []
  const untilMs = performance.now() + seconds * 1_000
  while (performance.now() < untilMs) delays.push(await members.call(delays.length, 'startDelayMs'))
  return delays
}

/** Each copy has its own key, ID and place in the queue. */
function copiesOf([prefix, name, stored]: Row, waiting: number): Copies | undefined {
  if (!name.endsWith(rowKey('bulk', templateKey))) return undefined
  const journal = decodeJournal((stored.value as { readonly state: object }).state)
  if (journal === undefined || sagaState(journal) !== 'waiting')
    throw new Error('the template job is not waiting')
  return {
    count: waiting,
    row(number) {
      const steps = journal.steps.map(step => ({ ...step, queuedAt: (step.queuedAt as number) + 1 + number }))
      const state = { $saga: { ...journal, id: String(number).padStart(journal.id.length, '0'), steps } }
      return [
        prefix,
        name.replace(templateKey, accountKey(number)),
        { ...stored, value: { ...stored.value, state } },
      ]
    },
  }
}
