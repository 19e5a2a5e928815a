/** Compares aggregates with a plain scan of the rows, while the rows change in every way. */
import { seededRandom } from '@synod/runtime/simulation'
import { afterEach, expect, test } from 'vitest'
import { actor, range } from '../../index.ts'
import { encodeRow } from '../model/actors/row-encoding.ts'
import { foldLimits } from '../model/indexes/fold.ts'
import { daily, scanDaily, Ticket } from './aggregate.fixture.ts'
import { deploy } from './deployments.fixture.ts'

const limits = { ...foldLimits }
afterEach(() => void Object.assign(foldLimits, limits))

const Migrated = actor({
  type: 'tickets',
  state: Ticket.definition.state,
  index: { report: ['tenant', 'at', 'status', 'minutes', 'cents'] },
  migrations: {
    2: {
      from: ['minutes'],
      to: ['minutes'],
      run: ({ minutes }: never) => ({ minutes: minutes && 60 * minutes }),
    },
  },
} as never) as unknown as typeof Ticket

const layouts = {
  members: { actors: [Ticket] },
  replicas: { actors: [Ticket], replicas: 3 },
  'no index': { actors: [] },
}
const seeds = Array.from({ length: Number(process.env.SEEDS ?? 3) }, (_, at) => at + 1)

test.for(seeds.flatMap(seed => Object.keys(layouts).map(layout => [layout, seed] as const)))(
  '[AG1, AG2, AG3, AG4] an aggregate equals a scan: %s, seed %i',
  { timeout: 120_000 },
  ([layout, seed]) =>
    deploy(layouts[layout as keyof typeof layouts], async ({ members, connect }) => {
      Object.assign(foldLimits, { stepEntries: 2 })
      const random = seededRandom(seed)
      const client = connect({ actors: [Ticket] })
      const pickApp = () => (layout === 'no index' ? client : random.pick([client, ...members]))
      const randomAt = () => new Date(Date.UTC(2027, 9, 30) + random.integer(0, 72) * 1_800_000)
      const randomState = (tenant: string) => ({
        tenant,
        at: randomAt(),
        status: random.pick(['open', '', 'é\0', '\ud800']),
        minutes: random.chance(0.2) ? null : random.integer(-5, 50),
        cents: 0n,
      })
      const compare = async (app: typeof client, Type: typeof Ticket, tenant: string) => {
        const rows = await app.list(Type, `${tenant}/`)
        const groups = await app.aggregate(Type, 'report', range({ prefix: [tenant] }), daily)
        expect(groups).toEqual(scanDaily(rows.map(({ state }) => state)))
      }
      // These writes move entries past the cursor, but keep the totals of their tenant, which is in one group.
      const keys = Array.from({ length: 20 }, (_, n) => `fixed/${n}`)
      for (const key of keys) await client.get(Ticket, key).create({ ...randomState('fixed'), minutes: 10 })
      let isWriting = true
      const shuffle = async () => {
        while (isWriting) {
          const [from, to] = random.shuffle(keys) as [string, string]
          const at = randomAt()
          await pickApp().transaction(async tx => {
            for (const [key, by] of [
              [from, -1],
              [to, 1],
            ] as const) {
              const { minutes } = (await tx.read(Ticket, key)).state
              await tx.get(Ticket, key).update({ at, minutes: (minutes ?? 0) + by })
            }
          })
        }
      }
      const shuffling = Promise.all([shuffle(), shuffle()])
      for (let step = 0; step < 25; step++) {
        const [app, tenant] = [pickApp(), random.pick(['a', 'b'])]
        const [key, state] = [`${tenant}/${random.integer(0, 8)}`, randomState(tenant)]
        const action = random.pick(['write', 'write', 'write', 'import', 'import', 'delete', 'erase'])
        if (action === 'erase') await app.erase(`${tenant}/`)
        else if (action === 'import') {
          const put = {
            op: 'put',
            keyspace: 'app',
            key: key.replace('/', '/tickets/'),
            value: encodeRow({ state } as never),
          } as const
          await app.wiring.calls.unrecorded(caller =>
            app.wiring.store.commitAlone([put as never], caller, false),
          )
        } else {
          const [groups, rows] = await app.transaction(async tx => {
            await tx.get(Ticket, key).delete()
            if (action === 'write') await tx.get(Ticket, key).create(state)
            return [
              await tx.aggregate(Ticket, 'report', range({ prefix: [tenant] }), daily),
              await tx.list(Ticket, `${tenant}/`),
            ] as const
          })
          expect(groups).toEqual(scanDaily(rows.map(row => row.state)))
        }
        await compare(pickApp(), Ticket, tenant)
        const [fixed] = await pickApp().aggregate(Ticket, 'report', range({ prefix: ['fixed'] }), {
          of: ['minutes'],
        })
        expect([fixed?.count, fixed?.minutes?.sum]).toEqual([20, 200])
      }
      isWriting = false
      await shuffling
      const newer = connect({ actors: [Migrated] })
      await compare(newer, Migrated, 'fixed')
      await newer.get(Migrated, 'fixed/0').update({ status: 'migrated' })
      await compare(newer, Migrated, 'fixed')
      await expect(compare(pickApp(), Ticket, 'a')).rejects.toThrow('unknown')
    }),
)
