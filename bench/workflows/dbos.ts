/** A DBOS process. It runs each workflow where it starts, without a queue. */
import pg from 'pg'
import { serve } from '../harness/processes.ts'
import { DBOS, launchDbos } from '../peers/dbos.ts'
import { call, handled, type JobProcess, type PeerSettings, producerOf, takeLatenciesMs } from './job-load.ts'

serve<PeerSettings, JobProcess>(async ({ url, count }) => {
  const step = DBOS.registerStep(call, { name: 'call' })
  const workflow = DBOS.registerWorkflow(
    async () => {
      for (let at = 0; at < 3; at++) await step()
    },
    { name: 'calls' },
  )
  await launchDbos(url, new pg.Pool({ connectionString: url, idleTimeoutMillis: 0 }))
  return {
    produce: producerOf(count, { workflow: () => workflow() }),
    handled,
    takeLatenciesMs,
    isDrained: async () => true,
  }
})
