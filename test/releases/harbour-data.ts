/** The actors, messages, jobs and workflows that are left in harbour.ts. */
import type { SagaState, SagaStatus } from '@synod/library'
import { pastDate } from './club-data.ts'
import type { Delivery, RunName } from './harbour.ts'
import type { Offices } from './offices.ts'
import type { Provider } from './provider.ts'

export interface Harbour {
  readonly app: Offices
  readonly provider: Provider
}

/** Key → the value of `radio`. Deployment 2 writes `ada` and `bea`, deletes `cid` and `eve`, and leaves `dot` alone. */
export const radios = { ada: 'PA-1', bea: 'PB-2', cid: 'PC-3', dot: 'PD-4', eve: 'PE-5' } as const

/** In the order of sending. Each `timber` is stuck, and so the later messages of its pair are pending. */
export const deliveries: readonly (Delivery & { readonly key: string })[] = [
  { key: 'ada', berth: 'north', cargo: 'salt' },
  { key: 'ada', berth: 'north', cargo: 'timber' },
  { key: 'ada', berth: 'north', cargo: 'wool' },
  { key: 'ada', berth: 'south', cargo: 'tea' },
  { key: 'ada', berth: 'north', cargo: 'coal' },
  { key: 'cid', berth: 'east', cargo: 'timber' },
  { key: 'cid', berth: 'east', cargo: 'rice' },
]

/** Order → the state in which the job is left. They share one chunk. The worker that holds the leases is killed. */
export const tows: Readonly<Record<string, SagaState>> = {
  'towed-1': 'completed',
  'towed-2': 'completed',
  'leased-1': 'running',
  'leased-2': 'running',
  'tow-1': 'waiting',
  'tow-2': 'waiting',
}

/** The job `dropped` has failed once, so it has left the chunk that it shared with `lifted`. */
export const earlierLifts: readonly string[] = ['lifted', 'dropped']
/** These wait in the paused queue `crane`. They fill more than one chunk. */
export const lifts: readonly string[] = Array.from({ length: 105 }, (_, at) => `lift-${at}`)
/** These arrive last, with a higher priority. */
export const urgentLifts: readonly string[] = ['urgent-1', 'urgent-2']

/** Key → arguments. The step of `retrying` is in backoff, and has a buffered signal. No worker has seen `unstarted`. */
export const voyages = {
  waiting: {},
  dated: { until: { at: pastDate } },
  retrying: {},
  unstarted: {},
} as const

export function statusOf(app: Offices, run: RunName): Promise<SagaStatus> {
  return app.call(0, '/status', run) as Promise<SagaStatus>
}
