import assert from 'node:assert/strict'
import { type Application, actor } from '@synod/library'
import { type Feature, until } from '../case.ts'
import { Account } from './calls.ts'
import { Deposit } from './sagas.ts'

const Alarm = actor({
  type: 'alarms',
  alwaysStore: true,
  state: (): { runs: number[] } => ({ runs: [] }),
  timers: {
    ring: (alarm, { scheduledAtMs }) => void alarm.runs.push(scheduledAtMs),
    snooze(alarm, { timer }) {
      if (alarm.runs.push(alarm.runs.length) < 3) timer('snooze', 20)
    },
    bill(alarm, { key, scheduledAtMs, run, cancelTimer }) {
      run(Deposit, `${key}/${scheduledAtMs}`, { id: key })
      if (alarm.runs.push(scheduledAtMs) === 2) cancelTimer('bill')
    },
  },
  on: {
    ringAt: (_alarm, { at }: { at: number }, { timer }) => timer('ring', { at }),
    snooze: (_alarm, _args, { timer }) => timer('snooze', 20),
    subscribe: (_alarm, _args, { timer }) => timer('bill', { cron: '* * * * * *', missed: 'all' }),
    deposit: (_alarm, { id }: { id: string }, { run }) => run(Deposit, id, { id }),
  },
})

/** Uses `read`, because a method call would fire the timers itself. */
async function awaitRuns(app: Application, key: string, count: number): Promise<number[]> {
  const runs = async (): Promise<number[]> => (await app.read(Alarm, key)).state.runs
  await until(async () => (await runs()).length >= count)
  return runs()
}

export const timers: Feature = {
  actors: [Alarm],
  cases: {
    async 'a timer fires without a caller, and can set itself again'({ app, other }) {
      await app.get(Alarm, 'delay').snooze()
      assert.deepEqual(await awaitRuns(other, 'delay', 3), [0, 1, 2])
    },
    async 'setting a date replaces the earlier one'({ app, other }) {
      await app.get(Alarm, 'date').ringAt({ at: Date.now() + 86_400_000 })
      const at = Date.now() + 300
      await other.get(Alarm, 'date').ringAt({ at })
      assert.deepEqual(await awaitRuns(app, 'date', 1), [at])
    },
    async 'a cron schedule starts a saga for each period'({ app, other }) {
      await app.get(Alarm, 'cron').subscribe()
      const [first = 0, ...others] = await awaitRuns(other, 'cron', 2)
      assert.deepEqual([first % 1_000, others], [0, [first + 1_000]])
      await until(async () => (await app.get(Account, 'cron').balance()) === 2)
    },
    async 'context.run starts a saga once per key'({ app, other }) {
      const id = 'outbox'
      await Promise.all([app, other].map(caller => caller.get(Alarm, id).deposit({ id })))
      await until(async () => (await app.sagas.status(Deposit, id))?.state === 'completed')
      assert.equal(await app.get(Account, id).balance(), 1)
    },
  },
}
