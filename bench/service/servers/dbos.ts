/** The service on DBOS. Each write is a workflow of transactions, which makes it exactly-once. A read is a plain query. */
import pg from 'pg'
import { loadPackage } from '../../peers/packages.ts'
import { charge, serve } from '../routes.ts'
import type { PostgresSettings } from './postgres.ts'

type Register = <Body>(body: Body, options: { name: string }) => Body

interface Sdk {
  DBOS: {
    setConfig(config: object): void
    launch(): Promise<void>
    registerWorkflow: Register
    registerStep: Register
    withNextWorkflowID(id: string, start: () => Promise<void>): Promise<void>
  }
}

interface DataSourcePackage {
  KnexDataSource: new (
    name: string,
    config: object,
  ) => {
    client: { raw(sql: string, values: unknown[]): Promise<pg.QueryResult> }
    registerTransaction: Register
  }
}

const { DBOS } = loadPackage<Sdk>('@dbos-inc/dbos-sdk')
const { KnexDataSource } = loadPackage<DataSourcePackage>('@dbos-inc/knex-datasource')

serve<PostgresSettings>(async ({ url }) => {
  const pool = new pg.Pool({ connectionString: url, idleTimeoutMillis: 0 })
  const source = new KnexDataSource('accounts', { client: 'pg', connection: { connectionString: url } })
  const transaction = (name: string): ((...values: unknown[]) => Promise<number>) =>
    source.registerTransaction(
      async (...values: unknown[]) => (await source.client.raw(`SELECT ${name}(?, ?)`, values)).rows[0][name],
      { name: `${name}Transaction` },
    )
  const [add, transfer] = [transaction('add'), transaction('transfer')]
  const chargeStep = DBOS.registerStep(charge, { name: 'charge' })
  const pay = DBOS.registerWorkflow(
    async (from: string, to: string) => {
      await add(from, -1)
      await chargeStep()
      await add(to, 1)
    },
    { name: 'pay' },
  )
  const workflows = {
    add: DBOS.registerWorkflow((account: string, amount: number) => add(account, amount), { name: 'add' }),
    transfer: DBOS.registerWorkflow((from: string, to: string) => transfer(from, to), { name: 'transfer' }),
  }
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
  const read = { name: 'read', text: 'SELECT balance FROM accounts WHERE id = $1' }
  return {
    // DBOS rejects a workflow that is called as a method.
    add: workflows.add.bind(undefined),
    transfer: workflows.transfer.bind(undefined),
    read: async account => (await pool.query({ ...read, values: [account] })).rows[0].balance,
    saga: (from, to, id) => DBOS.withNextWorkflowID(id, () => pay(from, to)),
  }
})
