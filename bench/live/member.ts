/** One library process of the live benchmark. */
import { createServer } from 'node:http'
import type { Application } from '../../library/src/application/application.ts'
import { actor, join, query, range, serve as serveLive } from '../../library/src/index.ts'
import { telemetryOf, type Usage } from '../../library/src/live/telemetry.ts'
import { saveProfile, startProfile } from '../harness/cpu-profile.ts'
import type { MemberSettings } from '../harness/members.ts'
import { serve } from '../harness/processes.ts'
import { during, inParallel, newLot, watchedLots } from './workload.ts'

export interface Member {
  /** Resolves to the URL of the endpoint. */
  listen(): Promise<string>
  /** Writes lot 0 for this long, and resolves to its version. */
  publish(seconds: number): Promise<number>
  /** Writes each watched lot once. */
  writeWatched(): Promise<void>
  /** Resolves to the number of writes. */
  writeUnrelated(seconds: number): Promise<number>
  /** The values of the `synod_live_*` gauges. */
  usage(): Promise<Usage>
  /** After a garbage collection. */
  memory(): Promise<NodeJS.MemoryUsage>
  startProfile(): Promise<void>
  saveProfile(file: string): Promise<void>
}

const batchSize = 100
const unrelatedLots = 1_000
/** The range of a watched lot is the lower half of its band of prices. Unrelated lots are in the upper halves. */
const band = 10

const Lot = actor({
  type: 'lots',
  state: newLot,
  index: { byPrice: lot => lot.price },
  on: {
    set(lot, price: number) {
      lot.price = price
      lot.version += 1
    },
  },
})

const args = { '~standard': { validate: (value: unknown) => ({ value }) } }
const api = {
  byKey: query({ args, run: async (db, _, at) => (await db.read(Lot, `${at}`)).state }),
  byRange: query({
    args,
    async run(db, _, at) {
      const gte = band * Number(at)
      const [first] = await db.find(Lot, 'byPrice', range({ gte, lt: gte + band / 2 }))
      return first?.state
    },
  }),
}

serve<MemberSettings, Member>(async ({ port, ...settings }) => {
  const server = createServer((_, response) => response.writeHead(404).end())
  const app = await join({ ...settings, server, deadlineMs: 60_000, actors: [Lot] })
  server.listen(port, '127.0.0.1')
  await app.ready
  const { endpoints } = telemetryOf((app as unknown as Application).wiring)
  return {
    async listen() {
      // The endpoint refuses connections until the new cluster has a leader.
      await app.get(Lot, 'first').set(-1)
      serveLive(app, { server, api, authenticate: () => ({ user: 'anonymous' }) })
      return `ws://127.0.0.1:${port}/live`
    },
    async publish(seconds) {
      await inParallel(during(seconds), () => app.get(Lot, '0').set(0))
      return (await app.read(Lot, '0')).state.version
    },
    async writeWatched() {
      for (let first = 0; first < watchedLots; first += batchSize) {
        const lots = Array.from({ length: batchSize }, (_, at) => first + at)
        await app.transaction(tx => Promise.all(lots.map(at => tx.get(Lot, `${at}`).set(band * at))))
      }
    },
    writeUnrelated: seconds =>
      inParallel(during(seconds), at =>
        app
          .get(Lot, `${at % unrelatedLots}-unrelated`)
          .set(band * Math.floor(Math.random() * watchedLots) + band / 2),
      ),
    usage: async () => [...endpoints][0]?.usage() as Usage,
    async memory() {
      globalThis.gc?.()
      return process.memoryUsage()
    },
    startProfile,
    saveProfile,
  }
})
