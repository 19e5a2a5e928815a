/** The service on DBOS. Each write is a workflow of transactions, which makes it exactly-once. A read is a plain query. */
import pg from 'pg'
import { DBOS, launchDbos, type Register } from '../../peers/dbos.ts'
import { loadPackage } from '../../peers/packages.ts'
import { charge, serve } from '../routes.ts'
import type { PostgresSettings } from './postgres.ts'

interface DataSourcePackage {
  KnexDataSource: new (
    name: string,
    config: object,
  ) => {
    client: { raw(sql: string, values: unknown[]): Promise<pg.QueryResult> }
    registerTransaction: Register
  }
}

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
  await launchDbos(url, pool)
  const read = { name: 'read', text: 'SELECT balance FROM accounts WHERE id = $1' }
  return {
    // DBOS rejects a workflow that is called as a method.
    add: workflows.add.bind(undefined),
    transfer: workflows.transfer.bind(undefined),
    read: async account => (await pool.query({ ...read, values: [account] })).rows[0].balance,
    saga: (from, to, id) => DBOS.withNextWorkflowID(id, () => pay(from, to)),
  }
})
