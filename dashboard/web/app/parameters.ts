/** The search parameters of each page. One declaration parses the page's URL, and types and filters the links to it. */

/** Returns undefined for an invalid text, because the user may have typed the URL. */
type Parser = (text: string) => unknown

const text = (value: string): string => value
const texts = <Name extends string>(...names: readonly Name[]) =>
  Object.fromEntries(names.map(name => [name, text])) as Record<Name, typeof text>
const list = (value: string): readonly string[] => value.split(',')
/** The limit is well below the latest time that a `Date` can hold. */
const number = (value: string): number | undefined => (+value >= 0 && +value <= 1e14 ? +value : undefined)
const integer = (value: string): number | undefined => (/^\d+$/.test(value) ? number(value) : undefined)
const oneOf =
  <const Value extends string>(...values: readonly Value[]) =>
  (value: string): Value | undefined =>
    values.find(one => one === value)

/** Every page has these. They are Unix milliseconds, except `win`, which is the width of the timeline. */
export const timeParameters = { at: number, from: number, to: number, win: number }

export const pageParameters = {
  '/': {},
  '/nodes/{-$node}': { tab: oneOf('actors'), range: text, find: text, actor: text },
  '/score': { groups: list, kinds: list },
  '/incidents': { incident: number },
  '/data': {
    ...texts('type', 'keyspace', 'prefix', 'index', 'value', 'after', 'key', 'collection'),
    before: integer,
  },
  '/functions': { name: text, last: integer },
  '/workflows': { ...texts('type', 'prefix', 'state', 'after', 'run'), last: integer, history: integer },
  '/groups/{-$group}/{-$slot}': {},
  '/faults/{-$story}': { fault: text },
  '/traces/{-$trace}': {
    ...texts('function', 'type', 'about', 'group'),
    only: oneOf('failed'),
    last: integer,
    over: integer,
    sort: oneOf('slowest', 'newest'),
    page: integer,
    cursors: list,
    scope: oneOf('run'),
    near: number,
  },
  '/lab': {},
}

export type Parsed<Declaration> = {
  readonly [Name in keyof Declaration]?: Declaration[Name] extends (text: string) => infer Value
    ? Value | undefined
    : never
}
export type PagePath = keyof typeof pageParameters
export type SearchOf<Path extends PagePath> = Parsed<(typeof pageParameters)[Path]>

/** Looks up a name from the URL, which may be that of an inherited property, such as `constructor`. */
export function lookUp<Value>(
  record: Readonly<Record<string, Value>> | undefined,
  name: string,
): Value | undefined {
  return record !== undefined && Object.hasOwn(record, name) ? record[name] : undefined
}

/** The result has every declared name, so that it hides an invalid text when the router merges it with the URL. */
export function parse<Declaration extends Readonly<Record<string, Parser>>>(
  declaration: Declaration,
  search: Readonly<Record<string, unknown>>,
): Parsed<Declaration> {
  const entries = Object.entries(declaration).map(([name, parser]) => {
    const given = String(search[name] ?? '')
    return [name, given === '' ? undefined : parser(given)]
  })
  return Object.fromEntries(entries)
}
