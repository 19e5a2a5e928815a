/** `/admin/mismatch`: consistency checks report and clear a mismatch between replicas. */
import { Hono } from 'hono'
import { z } from 'zod'
import { jsonBody } from '../gateway/body.ts'
import { parse } from '../gateway/parse.ts'
import { problem } from '../gateway/problem.ts'
import type { MismatchRecord } from '../status/mismatch-record.ts'

const schema = z.object({ detail: z.string().min(1) })

export function mismatchRoutes(record: Pick<MismatchRecord, 'set' | 'clear'>): Hono {
  return new Hono()
    .put('/', async c => {
      record.set(parse(schema, await jsonBody(c)).detail)
      return c.body(null, 204)
    })
    .delete('/:id', c =>
      record.clear(c.req.param('id'))
        ? c.body(null, 204)
        : problem(c, 409, 'refused', 'another check has reported a mismatch since; run verify again'),
    )
}
