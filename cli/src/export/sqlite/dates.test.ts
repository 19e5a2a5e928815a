import Database from 'better-sqlite3'
import { expect, test } from 'vitest'
import { Copy } from './copy.ts'
import { toSql } from './values.ts'

const noon = Date.parse('2027-01-31T12:00:00Z')
const midnight = Date.parse('2027-01-31')
const times = [midnight - 1, midnight, noon - 1_000, noon - 1, noon, noon + 1, noon + 250, noon + 1_000]

const database = new Database(':memory:').exec(
  'create table t (key TEXT primary key, ms INTEGER, at TEXT, "end" TEXT, deep TEXT, day TEXT, iso TEXT, year INTEGER); create table other (value)',
)
for (const ms of times) {
  const at = new Date(ms)
  const row = [`k${ms}`, ms, at, at, { at }, at.toISOString().slice(0, 10), at.toISOString(), 2027]
  database
    .prepare('insert into t values (?, ?, ?, ?, ?, ?, ?, ?)')
    .run(row.map(value => toSql(value, new Set())))
}

function run(statement: string) {
  const warnings: string[] = []
  const { columns, rows } = new Copy(database).query(statement, warning => warnings.push(warning))
  return { columns, rows: [...rows], warnings }
}

/** Runs a statement without the rewriting. */
function plain(statement: string) {
  const prepared = database.prepare(statement).raw().safeIntegers()
  return { columns: prepared.columns().map(({ name }) => name), rows: prepared.all(), warnings: [] }
}

test.each([
  ["datetime('2027-01-31 12:00')", noon],
  ["DateTime('2027-01-31T13:00+01:00', 'subsec')", noon],
  ["datetime('2027-01-31 12:00:00.250', 'subsec')", noon + 250],
  ["date('2027-01-31 12:00')", midnight],
  ["strftime('%Y-%m-%d %H:%M', '2027-01-31 12:00:30')", noon],
  ["strftime('%FT%H:%M:%fZ', '2027-01-31 12:00')", noon],
  ["date('2027-01-31') || ' 12:00'", noon],
  ["(select datetime('2027-01-31 12:00'))", noon],
  ["case when 1 then datetime('2027-01-31 12:00') end", noon],
  ["'2027-01-31'", midnight],
  ["'2027-01-31 12:00:00'", noon],
  ["'2027-01-31 12:00:00.000'", noon],
  ["'2027-01-31 12:00:00.000Z'", noon],
  ['p.since', noon],
])('a date compares by its time with %s', (time, ms) => {
  const forms = ['=', '==', '<>', '!=', '<', '<=', '>', '>=', 'is', 'is  not'].flatMap(sign => [
    `A ${sign} B`,
    `B ${sign} A`,
  ])
  forms.push('A between B and B', 'A not between B and B', 'A in (B, null)', 'A not in (B)', 'not A>B and 1')
  const select = (date: string, other: string) =>
    `with p as (select datetime('2027-01-31 12:00') as since)
     select ${forms.map(form => form.replaceAll('A', date).replaceAll('B', other))} from t, p order by ms`
  const { rows } = plain(select('ms', String(ms)))
  for (const date of [
    'at',
    't."at"',
    'end',
    "deep ->> 'at'",
    "json_extract(deep, '$.at')",
    'max(at) over (order by at)',
  ])
    expect(run(select(date, time)), date).toMatchObject({ rows, warnings: [] })
})

test('dates are ordered, grouped and aggregated by their time', () => {
  expect(run('select ms from t order by at').rows.flat().map(Number)).toEqual(times)
  const groups = `select min(at), count(*) filter (where at <= datetime(at)) from t group by datetime(at)
    having min(at) = datetime('2027-01-31 12:00')`
  expect(run(groups).rows).toEqual([['2027-01-31 12:00:00.000Z', 1n]])
})

test.each([
  "select datetime(at), at, date(at) = '2027-01-31', datetime(at) = '2027-01-31 12:00:00' from t",
  "select day = date(at), day <= '2027-01-30', iso >= '2027-01-31T12:00:00.000Z', year = strftime('%Y', at) from t",
  "select at >= '2027-01', at < '2028', at <= '2027-02-31', at > '', at like '2027-01-31 12%' from t where date(at) is not null",
  "select 'a > date(''b'')' \"x > date()\", ms > 1 + 2 * -3 big /* at > date() */ from t -- at = date()",
  "select 1 = 2 < date(at), 3 > 2 > date(at), 0 between 0 and date(at) = 1, x'00' < date(at), 1.5e-3 < date(at) from t;",
  "select day in (select date(at) from t), date(at) in (), 'A' collate nocase in ('a', date(at)), null = date(at) from t",
  'select case when date(at) > day then end else end end, 1 is not distinct from date(at) from t where(ms)>1234567890',
])('a statement that SQLite answers correctly keeps its result: %s', statement => {
  expect(run(statement)).toEqual(plain(statement))
})

test('a join on keys still uses the index', () => {
  const plan = "explain query plan select * from t a join t b on a.key = b.day where b.at > date('now')"
  expect(run(plan).rows.join()).toContain('USING INDEX')
})

test.each([
  'select * from t a left join t b on b.key = date(a.at)',
  'select * from t a left join t b on b."day" = date(a.at)',
  'with d as (select date(at) as x from t group by 1) select * from t left join d on d.x = date(at)',
  'with d as (select date(at) x from t group by 1) select * from d a left join d b on a.x = b.x',
  "select * from t where key in ('2027-01-31', 1234567890)",
])('a comparison without a stored date keeps its index: %s', statement => {
  expect(run(`explain query plan ${statement}`)).toEqual(plain(`explain query plan ${statement}`))
})

test.each([
  "select count(*) from (select at as day from t) where day = date('2027-01-31')",
  "select count(*) from (select at day from t) where day = date('2027-01-31')",
  "select count(*) from (select *, date(at) as at from t) where at = date('2027-01-31')",
  "with c(x) as (select at from t) select count(*) from c where x = date('2027-01-31')",
  "with c(ms, day) as (select ms, at from t) select count(*) from c where day = date('2027-01-31')",
  "select count(*) from t, json_each(deep) where value = date('2027-01-31')",
])('a stored date is recognized under another name: %s', statement => {
  expect(run(statement).rows).toEqual([[1n]])
})

test('an operand that changes with each evaluation is compared once', () => {
  let calls = 0
  database.function('alternate', () => (calls++ % 2 === 0 ? 0 : 3))
  const statement = 'select count(*) from t where date(at) notnull and alternate() between 1 and 2'
  expect(run(statement).rows).toEqual([[0n]])
  expect(run(statement.replace('alternate()', '3 - alternate()')).rows).toEqual([[0n]])
})

test('a long list is compared by time, and deep nesting is bounded', () => {
  const list = Array.from({ length: 2_000 }, () => "'2027-01-31 12:00'")
  expect(run(`select count(*) from t where at in (${list})`)).toMatchObject({ rows: [[1n]], warnings: [] })
  const nested = `select ${'('.repeat(40)}date('now')${' between 0 and 1)'.repeat(40)}`
  expect(run(nested)).toEqual({ ...plain(nested), warnings: [expect.stringContaining('too deeply nested')] })
})

test.each([
  ["at = '2027-01-31T12:00:00.000Z'", 1, "write '2027-01-31 12:00:00.000Z'"],
  ["datetime(at) >= '2027-01-31T12:00:00.000Z'", 0, 'apply datetime() to it too'],
  ["at > '31/01/2027'", 0, '31/01/2027 is compared with a date as text'],
  [`at > ${noon}`, times.length, 'unixepoch(COLUMN)'],
  ["at like '2027-01-31T12%'", 0, 'like compares text'],
  ['at in (select datetime(at) from t)', 0, 'in compares text'],
  ["(at, 1) = (datetime('2027-01-31 12:00'), 1)", 0, 'compares dates as text'],
])('%s causes one warning', (condition, count, warning) => {
  expect(run(`select count(*) from t where ${condition}`)).toMatchObject({
    rows: [[BigInt(count)]],
    warnings: [expect.stringContaining(warning)],
  })
})
