/** DBOS in the current process. */
import type pg from 'pg'
import { loadPackage } from './packages.ts'

export type Register = <Body>(body: Body, options: { name: string }) => Body

interface Dbos {
  setConfig(config: object): void
  launch(): Promise<void>
  registerWorkflow: Register
  registerStep: Register
  withNextWorkflowID(id: string, start: () => Promise<void>): Promise<void>
}

export const DBOS: Dbos = loadPackage<{ DBOS: Dbos }>('@dbos-inc/dbos-sdk').DBOS

export async function launchDbos(url: string, pool: pg.Pool): Promise<void> {
  DBOS.setConfig({
    name: 'bench',
    executorID: String(process.pid),
    systemDatabaseUrl: url,
    systemDatabasePool: pool,
    runAdminServer: false,
    enableOTLP: false,
    logLevel: 'error',
  })
  // The first process creates the tables of DBOS; concurrent attempts would conflict.
  const lock = await pool.connect()
  while (!(await lock.query('SELECT pg_try_advisory_lock(1) AS held, pg_sleep(0.1)')).rows[0].held);
  await DBOS.launch()
  lock.release(true)
}
