/** The shop on PostgreSQL with two synchronous standbys, behind three web processes with the routes of Synod's nodes. */
import type { ShopSize } from '../checkouts.ts'
import { freePorts } from '../harness/ports.ts'
import { Processes, processCount } from '../harness/processes.ts'
import { startPostgres } from './postgres.ts'
import type { ShopServerSettings } from './postgres-shop-server.ts'

/** A checkout is one call of a function, so one transaction and one round trip. */
const schema = `
CREATE TABLE items (id integer PRIMARY KEY, stock integer NOT NULL CHECK (stock >= 0), price integer NOT NULL);
CREATE TABLE users (id integer PRIMARY KEY, credit integer NOT NULL CHECK (credit >= 0));
CREATE TABLE orders (id integer PRIMARY KEY, buyer integer NOT NULL, one integer NOT NULL, two integer NOT NULL,
  cost integer NOT NULL, paid boolean NOT NULL DEFAULT false);
-- Items are locked in the order of their ids, so that two checkouts cannot wait for each other.
CREATE FUNCTION checkout(wanted integer) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE it orders;
BEGIN
  UPDATE orders SET paid = true WHERE id = wanted AND NOT paid RETURNING * INTO it;
  IF NOT FOUND THEN RETURN EXISTS (SELECT FROM orders WHERE id = wanted); END IF;
  UPDATE items SET stock = stock - 1 WHERE id = least(it.one, it.two);
  UPDATE items SET stock = stock - 1 WHERE id = greatest(it.one, it.two);
  UPDATE users SET credit = credit - it.cost WHERE id = it.buyer;
  RETURN true;
END $$;
`

export interface PostgresShop {
  readonly name: string
  /** The web processes. */
  readonly nodes: ShopSize['nodes']
  readonly databasePids: readonly number[]
  stop(): Promise<void>
}

/** The pools have a connection for each of the `users`. */
export async function startPostgresShop(users: number): Promise<PostgresShop> {
  const poolSize = Math.ceil(users / processCount)
  const database = await startPostgres({ schema, users: poolSize * processCount })
  const port = await freePorts(processCount)
  const web = new Processes('./peers/postgres-shop-server.ts')
  await web.start<ShopServerSettings>(at => ({ url: database.url, poolSize, port: port + at }))
  return {
    name: `${database.name}, two synchronous standbys`,
    nodes: web.pids.map((pid, at) => ({ id: `n${at + 1}`, url: `http://127.0.0.1:${port + at}`, pid })),
    databasePids: database.pids,
    stop: () => web.stop().then(database.stop),
  }
}
