import { describe, expect, test } from 'vitest'
import type { Actor } from '../index.ts'
import { deploy } from '../queries/deployments.fixture.ts'
import { first, profiles, start } from './profiles.fixture.ts'

test('[SC5] a member that takes over the type of a client reports its changes', () =>
  deploy({ actors: [] }, async ({ members: [app], connect }) => {
    const warnings: string[] = []
    await start(connect({ actors: [] }), first())
    await start(
      app,
      profiles(() => ({ fullName: '' })),
      warnings,
    )
    expect(warnings).toEqual([expect.stringContaining('as in a rename')])
  }))

describe.each([true, false])('with alwaysStore: %s', alwaysStore => {
  type Settable = { set(fields: object): Promise<unknown> }
  type Release = readonly [state: () => object, version?: number, step?: object]
  /** Stores Ann with the first release, and returns the warnings of the last one, and her state in it. */
  async function afterReleases(...releases: Release[]) {
    const outcome = { warnings: [] as string[], state: {} }
    await deploy({ actors: [] }, async ({ members: [app] }) => {
      for (const [at, [state, version, step]] of releases.entries()) {
        outcome.warnings = []
        const more = {
          alwaysStore,
          version,
          ...(step && { migrations: { 2: step } }),
          on: { set: (own: object, to: object) => Object.assign(own, to) },
        }
        const type: Actor = await start(app, profiles(state, more), outcome.warnings)
        if (at === 0)
          await (app.get(type, 'ann') as unknown as Settable).set({ name: 'Ann', email: 'ann@example.test' })
        outcome.state = (await app.read(type, 'ann')).state
      }
    })
    return outcome
  }
  const v1: Release = [() => ({ name: '', email: '' })]
  const withPrivacy = (isPrivate: boolean) => () => ({ name: '', email: '', isPrivate })
  const withVisibility = () => ({ name: '', email: '', visibility: true })

  test('[SC5] a change after a rollback is reported at each start', async () => {
    const renamed: Release = [() => ({ fullName: '', email: '' })]
    const rolledBack: Release[] = [v1, [withPrivacy(true), 2], v1]
    expect((await afterReleases(...rolledBack, v1)).warnings).toEqual([])
    const { warnings } = await afterReleases(...rolledBack, renamed, renamed)
    expect(warnings).toEqual([expect.stringContaining('as in a rename')])
  })

  test('[SC5] after a rollback, no warning recommends the version that was rolled back', async () => {
    const withSite = (site: object) => () => ({ name: '', email: '', site })
    const before: Release = [withSite({})]
    const nested: Release = [withSite({ host: '' })]
    const { warnings } = await afterReleases(before, [withSite({}), 2], before, nested, nested)
    expect(warnings.filter(warning => warning.includes('Set version: 2'))).toEqual([])
    if (alwaysStore) expect(warnings).toEqual([expect.stringMatching(/site\.host.*Set version: 3/)])
  })

  test('[SC5] a corrected release is compared with the one that was rolled back', async () => {
    const reverted: Release = [withPrivacy(true), 2]
    expect((await afterReleases(v1, reverted, v1, v1, reverted)).warnings).toEqual([])
    const { warnings } = await afterReleases(v1, reverted, v1, v1, [withVisibility, 2])
    expect(warnings).toEqual([
      expect.stringMatching(/isPrivate removed and visibility added.*Set version: 3/),
    ])
  })

  test('[SC5] a nested field that a step adds causes no warning, even if it rejects the initial state', async () => {
    const run = (old: { email: string; site: object }) => ({
      email: old.email,
      site: { ...old.site, host: (old.email.split('@')[1] as string).trim() },
    })
    const before: Release = [() => ({ name: '', email: '', site: { path: '' } })]
    const after: Release = [
      () => ({ name: '', email: '', site: { path: '', host: '' } }),
      2,
      { from: ['email', 'site'], to: ['email', 'site'], run },
    ]
    expect((await afterReleases(before, after)).warnings).toEqual([])
    expect((await afterReleases(before, after, after)).warnings).toEqual([])
  })
})

test.each([true, false])(
  '[SC5] a field that a step names causes no warning, with alwaysStore: %s',
  alwaysStore =>
    deploy({ actors: [] }, async ({ members: [app] }) => {
      const warnings: string[] = []
      const before = () => profiles(() => ({ credit: 1, due: '', site: {}, age: 0 }), { alwaysStore, on: {} })
      const fields = { cents: 100, due: 0, site: { host: '' }, age: 0 }
      const step = {
        from: ['credit', 'due', 'site'],
        to: ['cents', 'due', 'site', 'id'],
        run: () => expect.unreachable(),
      }
      const after = (more = {}) =>
        profiles(() => ({ ...fields, id: Math.random(), ...more }), {
          alwaysStore,
          on: {},
          migrations: { 2: step },
        })
      await start(app, before())
      await start(app, after({ age: '' }), warnings)
      expect(warnings.shift()).toMatch(/stored actors: age was a number, and is now a string\./)
      warnings.length = 0
      for (const type of [after(), before(), after()]) await start(app, type, warnings)
      expect(warnings).toEqual([])
    }),
)
