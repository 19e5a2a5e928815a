/** JSON Schemas of the responses in the OpenAPI document. The shop's are in `shop-schemas.ts`. */
type Properties = Readonly<Record<string, object>>

export const string = { type: 'string' } as const
export const integer = { type: 'integer' } as const
export const boolean = { type: 'boolean' } as const

export function record(required: Properties, optional: Properties = {}): object {
  return { type: 'object', required: Object.keys(required), properties: { ...required, ...optional } }
}

const described = (schema: object, description: string): object => ({ ...schema, description })
const status = (name: string): object => ({ ...string, enum: [name] })

const value = described({}, 'Any JSON value.')
const version = described(integer, 'The version of the key. It changes with every write.')
const entries = { type: 'array', items: record({ key: string, value, version }) }

const operationResult = {
  anyOf: [
    described(record({ value, version }), '`get`. A missing key has the value null and version 0.'),
    described(record({ entries }), '`scan`.'),
    described(record({ version }), '`put`, `delete` and `append`.'),
    described(
      record({ value: { type: ['integer', 'null'] } }),
      '`add`: the new value, or null if it was not known at commit. Add a `get` to read it.',
    ),
    described(record({ ok: boolean }), '`check`.'),
  ],
}

const staleness = {
  ageMs: described(
    { type: 'number' },
    'With `maxAgeMs`, and in eventual keyspaces: writes acknowledged more than this many milliseconds before the request are included.',
  ),
  local: described(boolean, 'With `maxAgeMs`: false if the node fell back to a leader or a quorum.'),
}

const listOf = (items: object): object => ({ type: 'array', items })

const warnings = described(
  listOf(record({ key: string, detail: string }, { previous: value })),
  'In an application: the timers and collections that the write has dropped.',
)

export const responses = {
  scan: record(
    {
      entries,
      more: described(boolean, 'Whether more keys follow. Pass the last key as `after`.'),
    },
    staleness,
  ),
  get: record({ value, version }, staleness),
  put: record({ value, version }, { warnings }),
  delete: record({ deleted: boolean }, { warnings }),
  cas: record({ swapped: boolean }, { warnings }),
  transaction: record(
    {
      id: described(string, 'The ID for `GET /tx/{id}`.'),
      status: status('committed'),
      results: described({ type: 'array', items: operationResult }, 'One result per operation, in order.'),
    },
    { warnings },
  ),
  alive: record({ status: status('alive'), node: string }),
  ready: record({ status: status('ready'), node: string }),
} as const

const next = described(string, 'Pass it as `after` to read the next page.')
const schedule = record({ cron: string, timeZone: string, missed: string })
const actorFields = {
  type: string,
  key: string,
  version,
  timers: listOf(
    record(
      { name: string, dueAt: described({ type: 'number' }, 'In Unix milliseconds.') },
      { schedule, dueClockMs: { type: 'number' } },
    ),
  ),
  collections: listOf(record({ name: string, length: integer })),
  pendingSagas: listOf(record({ type: string, key: string })),
}
const stateFields = {
  pendingMessages: listOf(record({ type: string, key: string, id: string, method: string, sentAt: integer })),
  state: value,
  stateVersion: integer,
  isInvalid: boolean,
  isLiteral: boolean,
}

export const actorResponses = {
  types: record({
    types: listOf(
      record(
        { type: string, count: integer },
        { isLowerBound: boolean, hasRuns: boolean, isForbidden: boolean },
      ),
    ),
    more: boolean,
  }),
  list: record({ actors: listOf(record(actorFields, stateFields)) }, { next }),
  get: record({ ...actorFields, counters: listOf(record({ name: string, value })) }, stateFields),
  indexes: record({
    indexes: listOf(
      record({ name: string, isUnique: boolean, isMultiEntry: boolean }, { fields: listOf(string) }),
    ),
  }),
  find: record(
    {
      values: described(listOf(value), 'The index values that were searched for.'),
      actors: listOf(record({ key: string, value, state: value })),
      unreadable: described(
        listOf(record({ key: string, reason: string })),
        'Actors that may match. Unless it is empty, the result is incomplete.',
      ),
    },
    { next },
  ),
  entries: record({ entries: listOf(record({ index: integer, value })), length: integer }, { next }),
  call: record({ isReplay: boolean }, { result: value }),
} as const
