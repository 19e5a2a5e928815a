import { Budget } from '@synod/runtime/protocol'
import { expect, test } from 'vitest'
import { prometheus } from '../metrics/metric.ts'
import { ActivityLog } from './activity-log.ts'
import { listedActivities } from './activity-text.ts'
import { activityMetrics } from './metrics.ts'

const mb = 2 ** 20
const remedy = 'it needs 20 MB more disk space. Free some space or delete data; it resumes automatically'

function setUp() {
  let nowMs = 0
  const lines: string[] = []
  const log = new ActivityLog((level, message) => lines.push(`${level} ${message}`))
  const budget = new Budget({
    nowMs: () => nowMs,
    diskBytes: () => 10 * mb,
    onEnd: (activity, failure) => log.onEnd(activity, failure),
  })
  const pass = (seconds: number): void => {
    for (let second = 0; second < seconds; second++) {
      nowMs += 1_000
      for (const activity of budget.activities()) log.observe(activity)
    }
  }
  return { budget, work: budget.of('app.0'), lines, pass }
}

test('the status and the metrics show running and paused activities', () => {
  const { budget, work, pass } = setUp()
  work.reserve('backup', { heapBytes: 7 })
  work.progress('backup', { done: mb, total: 4 * mb, unit: 'bytes' })
  pass(2)
  work.reserve('checkpoint', {})
  work.reserve('index build', { diskBytes: 30 * mb })
  expect(listedActivities(budget.activities()).map(({ detail }) => detail)).toEqual([
    `paused for 0 s: ${remedy}`,
    'running for 2 s, 1 of 4 MB done',
  ])
  expect(prometheus(activityMetrics(budget.activities())).match(/^synod.*/gm)).toEqual([
    'synod_background_running 2',
    'synod_background_paused{resource="disk"} 1',
    'synod_background_paused{resource="heap"} 0',
    'synod_background_reserved_bytes{resource="disk"} 0',
    'synod_background_reserved_bytes{resource="heap"} 7',
  ])
})

test('a long activity is logged from start to end, and a short one is not', () => {
  const { work, lines, pass } = setUp()
  work.reserve('checkpoint', {})
  work.reserve('index build', {})
  pass(2)
  work.release('checkpoint')
  pass(2)
  work.progress('index build', { done: 5, unit: 'rows' })
  pass(10)
  work.reserve('index build', { diskBytes: 30 * mb })
  pass(5)
  work.reserve('index build', {})
  pass(1)
  work.release('index build')
  expect(lines).toEqual([
    'info index build (app.0): started; running for 3 s',
    'info index build (app.0): running for 13 s, 5 rows done',
    `warn index build (app.0): paused for 3 s, 5 rows done: ${remedy}`,
    'info index build (app.0): resumed; running for 20 s, 5 rows done',
    'info index build (app.0): finished after 20 s',
  ])
})
