/** What PostgreSQL does beside us. */
import type { PostgresTask } from './postgres.ts'

type Load = Pick<PostgresTask, 'users' | 'seconds'>

/** Takes one courier who is free, and lets him go: two transactions, each of one round trip. */
export function couriers({ count, ...load }: Load & { count: number }): PostgresTask {
  const schema = `
CREATE TABLE couriers (id integer PRIMARY KEY, zone text NOT NULL, is_free boolean NOT NULL, trips integer NOT NULL);
INSERT INTO couriers SELECT id, 'north', true, 0 FROM generate_series(1, ${count}) AS id;
CREATE INDEX ON couriers (zone) WHERE is_free;
VACUUM ANALYZE;
`
  const script = `
UPDATE couriers SET is_free = false, trips = trips + 1 WHERE id =
  (SELECT id FROM couriers WHERE is_free AND zone = 'north' LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id \\gset
UPDATE couriers SET is_free = true WHERE id = :id;
`
  return { ...load, schema, script, done: 'SELECT sum(trips) FROM couriers' }
}
