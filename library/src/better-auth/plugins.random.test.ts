/** Compares a seeded series of the plugins' calls with Better Auth on SQLite. */
import { type Random, seededRandom } from '@synod/runtime/simulation'
import { getMigrations } from 'better-auth/db/migration'
import Sqlite from 'better-sqlite3'
import { expect, onTestFinished, test } from 'vitest'
import { authActors, synodAdapter } from './index.ts'
import { type Endpoint, member, type Names, type Product, pluginOptions, product } from './plugins.fixture.ts'

const users = ['ann', 'bob', 'cy', 'dee', 'eve', 'fay']
const steps = 100

interface Call extends Names {
  readonly endpoint: Endpoint
}

/** Each series of rounds makes the later ones likely to succeed. A round has concurrent calls. */
function nextRounds(random: Random, endpoints: readonly Endpoint[]): Call[][] {
  const names = {
    by: 'root',
    user: random.pick(users),
    org: random.pick(['acme', 'zeta']),
    team: random.pick(['red', 'blue']),
  }
  const one = (endpoint: Endpoint): Call[] => [{ ...names, endpoint }]
  const each = (endpoint: Endpoint): Call[] => users.map(user => ({ ...names, endpoint, user }))
  const repeated = (endpoint: Endpoint): Call[] => users.map(() => ({ ...names, endpoint }))
  const invited = [one('createOrg'), one('createTeam'), each('invite')]
  if (random.chance(0.7))
    return [
      [{ ...names, by: random.chance(0.7) ? 'root' : random.pick(users), endpoint: random.pick(endpoints) }],
    ]
  return random.pick([
    [each('signUp')],
    [one('removeUser'), repeated('signUp')],
    [...invited, each('accept')],
    [...invited, repeated('accept')],
    [...invited, [...each('accept'), ...one('deleteOrg')]],
    [...invited, [...one('accept'), ...one('removeUser')]],
    [one('createOrg'), [...each('addMember'), ...one('deleteOrg')]],
    [one('createOrg'), one('createTeam'), each('addMember'), each('addToTeam')],
    [each('removeMember')],
    [one('createKey'), repeated('useKey'), one('useKey')],
    [one('sendLink'), repeated('openLink')],
    [one('enableTwoFactor'), repeated('useBackupCode')],
  ])
}

type Outcome = { readonly status: number; readonly result?: unknown }

function call({ endpoints }: Product, { endpoint, ...names }: Call): Promise<Outcome> {
  return endpoints[endpoint](names).then(
    result => ({ status: 200, result }),
    ({ statusCode = 500, body }) => ({
      status: statusCode,
      result: statusCode < 500 ? body?.code : undefined,
    }),
  )
}

const isDeletion = ({ endpoint }: Call): boolean => endpoint === 'deleteOrg' || endpoint === 'removeUser'

test.each([1, 2, 3])('seed %i has the results and the rows of SQLite', { timeout: 300_000 }, async seed => {
  const database = new Sqlite(':memory:')
  onTestFinished(() => void database.close())
  await (await getMigrations({ ...pluginOptions(), database })).runMigrations()
  // The schema lacks this foreign key.
  database.exec(`
      CREATE TRIGGER deletion AFTER DELETE ON user BEGIN DELETE FROM apikey WHERE referenceId = old.id; END;
      CREATE TRIGGER creation BEFORE INSERT ON apikey WHEN new.referenceId NOT IN (SELECT id FROM user)
        BEGIN SELECT RAISE(ABORT, 'the user does not exist'); END`)
  const app = await member(authActors(pluginOptions()))
  const [actual, expected] = [await product(synodAdapter(app)), await product(database)]
  const random = seededRandom(seed)
  const endpoints = Object.keys(actual.endpoints) as Endpoint[]
  const signUps = users.map(user => ({ endpoint: 'signUp', by: user, user, org: '', team: '' }) as const)
  const rounds = [signUps, ...Array.from({ length: steps }, () => nextRounds(random, endpoints)).flat()]
  let contested = 0

  for (const [at, calls] of rounds.entries()) {
    const round = `round ${at}: ${JSON.stringify(calls)}`
    const ran = await Promise.all(calls.map(async one => ({ one, outcome: await call(actual, one) })))
    // SQLite runs them in an order that explains the outcomes: the winners, a deletion, and then the losers.
    const rank = ({ one, outcome }: (typeof ran)[number]) =>
      isDeletion(one) ? 1 : outcome.status === 200 ? 0 : 2
    for (const { one, outcome } of ran.toSorted((a, b) => rank(a) - rank(b))) {
      const serial = await call(expected, one)
      if (calls.length === 1 || outcome.status === 200) expect(outcome, round).toEqual(serial)
      // A loser may fail at another check than in a serial order. As in SQL, only a lost reference is a server error.
      else
        expect(
          [serial.status === 200, outcome.status < 500 || serial.status >= 500 || calls.some(isDeletion)],
          round,
        ).toEqual([false, true])
    }
    if (new Set(ran.map(({ outcome }) => outcome.status === 200)).size === 2) contested++
    expect(await actual.contents(), round).toEqual(await expected.contents())
  }
  expect(contested).toBeGreaterThan(5)
})
