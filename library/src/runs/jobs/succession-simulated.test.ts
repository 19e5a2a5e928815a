/** Random requests, outages and commands for a few debounce IDs, compared with a model that only remembers the requests. */
import { seededRandom } from '@synod/runtime/simulation'
import { expect, test } from 'vitest'
import { RetryAfter, SagaCommandRejected } from '../journal/errors.ts'
import { queue } from '../queues/model/definition.ts'
import { overrideLimits, range, withCluster } from '../workflows/workflows.fixture.ts'
import { handoverLimits } from './model/handover.ts'
import { kinds, typeWith } from './succession.fixture.ts'

const ids = ['a', 'b', 'acme/c']

test.each(range(12))(
  '[JB15, JB16, JB17, JB18, JB21] the last request of an ID is applied last (seed %d)',
  seed =>
    withCluster(
      async cluster => {
        overrideLimits(handoverLimits, { failingMs: 1_500 })
        const random = seededRandom(seed)
        /** The index of a request is its argument. An invalid one fails in every attempt. A slow one first polls. */
        const requests: {
          readonly id: string
          readonly isInvalid: boolean
          polls: number
          hasThrown?: true
          key?: string
        }[] = []
        const attempts = new Map(ids.map(id => [id, [] as number[]]))
        const applied = new Map<string, number>()
        const running = new Set<string>()
        const overlaps: number[] = []
        let isDown = false
        const work = async (n: number): Promise<number> => {
          const entry = requests[n] as (typeof requests)[number]
          const { id, isInvalid } = entry
          if (running.has(id)) overlaps.push(n)
          running.add(id)
          attempts.get(id)?.push(n)
          await cluster.sleep(random.pick([0, 20, 300]))
          running.delete(id)
          if (entry.polls-- > 0) throw new RetryAfter(700)
          if (isDown || isInvalid) {
            entry.hasThrown = true
            throw new Error('rejected')
          }
          applied.set(id, n)
          return n
        }
        const Type = typeWith(
          kinds[seed % 3] ?? 'job',
          work,
          seed % 2 ? queue({ name: 'q', concurrency: 2 }) : undefined,
        )
        cluster.deploy(Type)
        const apps = [...cluster.members, cluster.connect()]
        const request = async (id: string, isInvalid: boolean): Promise<void> => {
          const entry: (typeof requests)[number] = {
            id,
            isInvalid,
            polls: isInvalid ? 0 : random.pick([0, 0, 3]),
          }
          const options = {
            debounce: id,
            delayMs: random.pick([0, 50, 400]) || undefined,
            maxWaitMs: random.pick([0, 600]) || undefined,
          }
          entry.key = (await random.pick(apps).start(Type, { n: requests.push(entry) - 1 }, options)).key
        }
        const command = async (name: 'cancel' | 'restart'): Promise<void> => {
          const { key = '' } = random.pick(requests.slice(-6))
          await random
            .pick(apps)
            .sagas[name](Type, key)
            .catch((error: unknown) => expect(error).toBeInstanceOf(SagaCommandRejected))
        }
        // Every seed has a run that must be superseded.
        await request('a', true)
        await cluster.sleep(400)
        await request('a', false)
        await cluster.until(() => applied.has('a'))
        for (const round of range(90)) {
          const choice = round < 3 ? 0 : random.integer(0, 9)
          if (choice < 6) await request(random.pick(ids), random.integer(0, 5) === 0)
          else if (choice === 6) isDown = !isDown
          else await command(choice === 7 ? 'cancel' : 'restart')
          await cluster.sleep(random.pick([0, 30, 250]))
        }
        isDown = false
        for (const id of ids) await request(id, false)
        const last = ids.map((_, at) => requests.length - ids.length + at)
        await cluster.until(() => ids.every((id, at) => applied.get(id) === last[at]))
        const keys = [...new Set(requests.map(({ key }) => key as string))]
        const states = async (): Promise<unknown[]> =>
          Promise.all(keys.map(async key => (await cluster.status(key))?.state))
        await cluster.until(async () =>
          (await states()).every(state => state === 'completed' || state === 'compensated'),
        )
        expect(overlaps).toEqual([])
        for (const [at, id] of ids.entries()) {
          const seen = attempts.get(id) as number[]
          expect([seen, seen.at(-1)]).toEqual([seen.toSorted((a, b) => a - b), last[at]])
        }
        expect(keys.length).toBeLessThan(requests.length)
        const superseded = keys.filter(key =>
          cluster.logs.some(line => line.includes(`${key} was cancelled, because it kept failing`)),
        )
        expect(superseded).not.toEqual([])
        expect(superseded.filter(key => !requests.some(one => one.key === key && one.hasThrown))).toEqual([])
      },
      seed < 6 ? {} : { replicas: 3 },
    ),
)
