import { expect, test, vi } from 'vitest'
import { actor, UniqueViolation, unique } from '../../index.ts'
import { Account, deploy, numbered } from '../queries/deployments.fixture.ts'

const User = actor({ type: 'users', state: () => ({ email: '' }), index: { email: unique('email') } })

test('[TB21] [TB22] concurrent unique inserts share a two-phase commit, with one check per group', () =>
  deploy({ actors: [User], replicas: 3 }, async ({ members: [app], environment }) => {
    await app.get(User, 'first').create({ email: 'first' })
    await environment.sleep(2_000)
    const commits = vi.spyOn(app.wiring.store, 'commitAlone')
    await Promise.all(numbered('u', 60).map(key => app.get(User, key).create({ email: key })))
    const sent = commits.mock.calls.map(([operations]) => operations)
    expect(sent.length).toBeLessThan(10)
    expect(sent.flat().filter(({ op }) => op === 'check')).toHaveLength(5 * sent.length)
    expect(await app.count(User, '')).toBe(61)
  }))

test('[TB22] [UQ1] each value has one owner, whether its rivals share a commit or not', () =>
  deploy({ actors: [User], replicas: 3 }, async ({ members, connect }) => {
    const apps = [members[0], members[1], connect({ actors: [User] })]
    for (const rivals of [apps.slice(0, 1), apps]) {
      const inserts = rivals.flatMap((app, number) =>
        numbered(`${rivals.length}-${number}-`, 30).map((key, at) => {
          const fields = { email: `${rivals.length} ${rivals.length === 1 ? at % 20 : at - 5 * number}` }
          return at % 2
            ? app.get(User, key).create(fields)
            : app.transaction(tx => tx.get(User, key).create(fields))
        }),
      )
      const errors = (await Promise.allSettled(inserts)).flatMap(end => ('reason' in end ? [end.reason] : []))
      expect(errors.filter(error => !(error instanceof UniqueViolation))).toEqual([])
      expect(inserts.length - errors.length).toBe(rivals.length === 1 ? 20 : 40)
    }
    const emails = (await members[0].list(User, '')).map(({ state }) => state.email)
    expect([emails.length, new Set(emails).size]).toEqual([60, 60])
  }))

test('[TQ10] a query under a hold does not wait for prepared writers that wait for the hold', () =>
  deploy({ actors: [User, Account], replicas: 3 }, async ({ members: [app, other], environment }) => {
    await app.get(Account, 'held').add(1)
    await environment.sleep(2_000)
    // It writes in all groups, so it is prepared in some while it waits in that of the held account.
    const write = () =>
      other.transaction(async tx => {
        for (const key of [...numbered('w', 30), 'held']) await tx.get(Account, key).add(1)
      })
    const attempts = [Promise.withResolvers<void>(), Promise.withResolvers<void>()] as const
    const rivals = Promise.all([
      attempts[0].promise.then(() => other.get(Account, 'held').add(1)),
      attempts[1].promise.then(write),
    ])
    const queryMs: number[] = []
    await app.transaction(async tx => {
      await tx.read(Account, 'held')
      attempts[queryMs.length]?.resolve()
      await environment.sleep(50)
      const startedMs = environment.nowMs()
      await tx.get(User, 'counted').create({ email: `${await tx.count(User, '')}` })
      queryMs.push(environment.nowMs() - startedMs)
    })
    await rivals
    expect(queryMs).toHaveLength(2)
    expect(queryMs[1]).toBeLessThan(50)
  }))
