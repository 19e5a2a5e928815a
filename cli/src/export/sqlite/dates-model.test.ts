/** Compares random statements with SQLite's own results: unchanged without dates, and with each time as a number otherwise. */
import Database from 'better-sqlite3'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Copy } from './copy.ts'

const database = new Database(':memory:').exec(`
  create table t (n INTEGER, s TEXT, "a > b" TEXT collate nocase, "end", at TEXT);
  insert into t values (0, '0', 'a', 1, '2027-01-31 00:00:00.000Z'), (1, '1', 'A', '1', '2027-01-31 11:59:59.999Z'),
    (2027, '2027', '2027', 2027, '2027-01-31 12:00:00.000Z'), (null, '2027-01-31', null, 0, '2027-01-31 12:00:00.001Z'),
    (-1, null, 'b', null, null)`)

/** A word in capitals is replaced with one of its forms. Braces mark a time. The first form of `ANY` and `TEST` ends the nesting. */
const grammar: Readonly<Record<string, readonly string[]>> = {
  PLAIN: [
    ...['n', 't.s', '"a > b"', '[end]', 'null', '0', '1', "'1'", "'A'", '1.5e-3', '1234567890', 'true'],
    ...["date('2027-01-31')", "strftime('%Y', '2027-01-31')", "'2027-01-31'", "date('never')"],
  ],
  SIGN: ['=', '<>', '<', '<=', '>', '>=', 'is', 'is not', 'is distinct from', 'is not distinct from'],
  ANY: [
    ...['PLAIN', '(ANY)', 'ANY SIGN ANY', 'ANY SIGN ANY', 'ANY and ANY', 'ANY or ANY', 'not ANY', '- ANY'],
    ...['ANY + ANY', 'ANY || ANY', 'ANY isnull', 'ANY notnull', 'ANY not null', 'ANY collate nocase'],
    ...['ANY between PLAIN and ANY', 'ANY not /* and */ between (ANY) and ANY', 'ANY is -- (\n not ANY'],
    ...['ANY in (ANY, ANY)', 'ANY not in (ANY)', 'ANY in ((select s from t))', 'ANY in (values (1), (ANY))'],
    ...['ANY not like ANY', 'cast(ANY as text)', 'case when ANY then ANY else ANY end', '(select ANY)'],
    ...['case ANY when ANY then 1 end', 'exists (select 1 where ANY)', '(select max(ANY + n) from t)'],
    '(select sum(ANY) over (order by n rows between 1 preceding and current row) from t)',
  ],
  DATE: [
    '{at}',
    '{t."at"}',
    '{(select max(u.at) from t u where u.n = t.n)}',
    '{coalesce(at, null)}',
    '{(at)}',
    '{case n when 1 then null else at end}',
  ],
  TIME: [
    ...["{datetime('2027-01-31 12:00')}", "{'2027-01-31'}", "{date('2027-01-31 12:00')}", '{since}'],
    ...["{'2027-01-31 12:00:00.001'}", '{datetime(at)}', "{cast(datetime('2027-01-31') as text)}"],
  ],
  PAIR: ['DATE SIGN TIME', 'TIME SIGN DATE', 'DATE between TIME and TIME', 'DATE not in (TIME, TIME)'],
  TEST: [
    ...[
      'PAIR',
      'not TEST',
      'TEST and TEST',
      '(TEST) or TEST',
      '(TEST) SIGN (TEST)',
      'PAIR isnull',
      'n = DATE > TIME',
    ],
    ...['n between 0 and 1 and TEST', 'case when TEST then TEST end', '(select TEST)', '- (TEST)'],
  ],
}

function expand(form: string, depth: number, next: () => number): string {
  return form.replace(/\b[A-Z]{3,}\b/g, name => {
    const forms = grammar[name] ?? []
    const isLast = depth <= 0 && (name === 'ANY' || name === 'TEST')
    return expand(forms[isLast ? 0 : next() % forms.length] ?? '', depth - 1, next)
  })
}

test.each([
  'select ANY, ANY x from t',
  'with c as (select ANY as x from t where ANY) select * from c',
  "select TEST from t, (select datetime('2027-01-31 12:00') as since)",
  "with p as (select datetime('2027-01-31 12:00') as since) select count(*) filter (where TEST) from t, p",
])('random statements have the results of a comparison by time: %s', form => {
  const choices = fc.infiniteStream(fc.noBias(fc.nat(1 << 20)))
  const property = fc.property(fc.integer({ min: 1, max: 3 }), choices, (depth, stream) => {
    const marked = expand(form, depth, () => stream.next().value)
    const model = database.prepare(marked.replace(/\{(.*?)\}/g, "unixepoch($1, 'subsec')"))
    const statement = marked.replace(/[{}]/g, '')
    const warnings: string[] = []
    const rows = [...new Copy(database).query(statement, warning => warnings.push(warning)).rows]
    expect({ rows, warnings }, statement).toEqual({ rows: model.raw().safeIntegers().all(), warnings: [] })
  })
  fc.assert(property, { seed: 1, numRuns: 500 })
})
