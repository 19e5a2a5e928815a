/** A table of tickets whose changes reach a consumer at least once, on Synod and on PostgreSQL. */
import { createServer } from 'node:http'
import { setTimeout as sleep } from 'node:timers/promises'
import pg from 'pg'
import { actor, feed, join } from '../../library/src/index.ts'
import type { MemberSettings } from '../harness/members.ts'
import { timeoutMs } from '../harness/processes.ts'

export const ticketCount = 20_000
const body = 'The printer on the third floor is jammed again. '.repeat(4)
/** As for a feed. */
const poll = { rows: 500, pauseMs: 50 }

export interface Source {
  fill(): Promise<unknown>
  update(id: number): Promise<unknown>
  isDrained(): Promise<boolean>
}

export type Consumer = (id: number, edits: number) => void

export async function openFeed({ port, ...member }: MemberSettings, consume: Consumer): Promise<Source> {
  const Ticket = actor({
    type: 'tickets',
    state: () => ({ body: '', edits: 0 }),
    on: { open: ticket => void Object.assign(ticket, { body }), edit: ticket => void ticket.edits++ },
  })
  const Changes = feed({
    name: 'changes',
    of: Ticket,
    run(changes) {
      for (const { key, state } of changes) consume(Number(key), state?.edits ?? 0)
    },
  })
  const server = createServer((_, response) => response.writeHead(404).end()).listen(port, '127.0.0.1')
  const app = await join({ ...member, server, actors: [Ticket], runs: [Changes], deadlineMs: timeoutMs })
  await app.ready
  return {
    async fill() {
      for (let first = 0; first < ticketCount; first += 500)
        await app.transaction(tx =>
          Promise.all(Array.from({ length: 500 }, (_, at) => tx.get(Ticket, `${first + at}`).open())),
        )
    },
    update: id => app.get(Ticket, `${id}`).edit(),
    async isDrained() {
      const [status] = await app.feeds.list()
      return status?.backlog === 0 && !status.isLoading
    },
  }
}

export const schema = `
  CREATE TABLE tickets (id int PRIMARY KEY, body text NOT NULL, edits int NOT NULL);
  CREATE TABLE changes (position bigserial PRIMARY KEY, id int NOT NULL);
  CREATE FUNCTION record_change() RETURNS trigger LANGUAGE plpgsql AS $$
    BEGIN INSERT INTO changes (id) VALUES (coalesce(NEW.id, OLD.id)); RETURN NULL; END $$;
  CREATE TRIGGER changed AFTER INSERT OR UPDATE OR DELETE ON tickets FOR EACH ROW EXECUTE FUNCTION record_change();`

const statements = {
  fill: `INSERT INTO tickets SELECT id, $1, 0 FROM generate_series(0, ${ticketCount - 1}) id`,
  update: 'UPDATE tickets SET edits = edits + 1 WHERE id = $1',
  read: `SELECT position, id, body, edits FROM (SELECT * FROM changes ORDER BY position LIMIT ${poll.rows}) page LEFT JOIN tickets USING (id)`,
  acknowledge: 'DELETE FROM changes WHERE position = ANY($1)',
  any: 'SELECT 1 FROM changes LIMIT 1',
}

/** With `consume`, this process polls the table of changes, on a connection of its own. */
export function openTrigger(url: string, consume: Consumer | undefined): Source {
  const connect = (max: number) => {
    const pool = new pg.Pool({ connectionString: url, idleTimeoutMillis: 0, max })
    return async (name: keyof typeof statements, ...values: unknown[]): Promise<pg.QueryResult['rows']> =>
      (await pool.query({ name, text: statements[name], values })).rows
  }
  const [query, ownQuery] = [connect(10), connect(1)]
  const follow = async (): Promise<void> => {
    while (consume !== undefined) {
      const rows = await ownQuery('read')
      for (const { id, edits } of rows) consume(id, edits)
      if (rows.length > 0)
        await ownQuery(
          'acknowledge',
          rows.map(({ position }) => position),
        )
      if (rows.length < poll.rows) await sleep(poll.pauseMs)
    }
  }
  void follow()
  return {
    fill: () => query('fill', body),
    update: id => query('update', id),
    isDrained: async () => (await query('any')).length === 0,
  }
}
