import { describe, expect, test } from 'vitest'
import type { Actor } from '../index.ts'
import { deploy } from '../queries/deployments.fixture.ts'
import { first, profiles, rename, second, start, third } from './profiles.fixture.ts'

test('[SC5] a field beside a migrate that rejects the initial state is reported, and again when a migration reads it', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const flatten = ({ profile, ...rest }: { profile: { bio: string } }) => ({
      ...profile,
      ...rest,
      bio: profile.bio.trim(),
    })
    const warningsOf = async (state: object, more = {}) => {
      const warnings: string[] = []
      await start(
        app,
        profiles(() => state, { version: 2, migrate: flatten, ...more }),
        warnings,
      )
      return warnings
    }
    await start(
      app,
      profiles(() => ({ name: '', profile: null })),
    )
    expect(await warningsOf({ name: '', bio: '' })).toEqual([])
    const added = { name: '', bio: '', isPrivate: true }
    expect(await warningsOf(added)).toEqual([expect.stringContaining('migrate does not return isPrivate')])
    expect(await warningsOf(added, { initialStateRevision: 2 })).toEqual([])

    const { state, migrate } = third().definition
    const next = profiles(state, { version: 3, migrate, initialStateRevision: 2 })
    const message = expect.stringContaining('version 2 did not return isPrivate, so give it the default true')
    expect((await app.check({ actors: [next] })).problems).toMatchObject([{ examples: [{ message }] }])
  }))

test('[SC5] after a rename without a migration, a default that would replace the converted value is reported', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const problemsOf = async (migrate: unknown) =>
      (await app.check({ actors: [profiles(() => ({ mobile: '' }), { version: 2, migrate })] })).problems
    await start(
      app,
      profiles(() => ({ phone: '' })),
    )
    expect(await problemsOf(rename)).toEqual([])
    for (const field of ['mobile', 'phone']) {
      await start(
        app,
        profiles(() => ({ [field]: '' })),
      )
      for (const migrate of [rename, (old: Record<string, string>) => ({ mobile: old.mobile ?? old.phone })])
        expect(await problemsOf(migrate)).toMatchObject([
          { examples: [{ message: expect.stringContaining('an earlier release added mobile') }] },
        ])
      expect(
        await problemsOf(({ phone, ...rest }: { phone: string }) => ({ ...rest, mobile: phone })),
      ).toEqual([])
    }
  }))

test('[SC5] a migrate that copies its argument causes no warning, even if it rejects a version that has no record', () =>
  deploy({ actors: [] }, async ({ members: [app] }) => {
    const warnings: string[] = []
    const trim = (old: { name: string }) => ({ ...old, name: old.name.trim() })
    await start(
      app,
      profiles(() => ({ name: '' }), { version: 2, migrate: (old: object) => ({ ...old }) }),
      warnings,
    )
    await start(app, second({ version: 2, migrate: trim }), warnings)
    await start(app, third(3), warnings)
    expect(warnings).toEqual([])
  }))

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
  type Release = readonly [state: () => object, version?: number, migrate?: unknown]
  /** Stores Ann with the first release, and returns the warnings of the last one, and her state in it. */
  async function afterReleases(...releases: Release[]) {
    const outcome = { warnings: [] as string[], state: {} }
    await deploy({ actors: [] }, async ({ members: [app] }) => {
      for (const [at, [state, version, migrate]] of releases.entries()) {
        outcome.warnings = []
        const more = {
          alwaysStore,
          version,
          migrate,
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
  type Old = Record<string, string>
  const v1: Release = [() => ({ name: '', email: '' })]
  const copy = (old: Old) => ({ ...old })
  const toVisibility = ({ isPrivate, ...rest }: Old) => ({ ...rest, visibility: Boolean(isPrivate) })
  const withPrivacy = (isPrivate: boolean) => () => ({ name: '', email: '', isPrivate })
  const withVisibility = () => ({ name: '', email: '', visibility: true })

  test('[SC1] an old actor keeps the default of the first version that had the field', async () => {
    const { state } = await afterReleases(
      v1,
      [withPrivacy(true), 2, copy],
      [withPrivacy(false), 3, copy],
      [withVisibility, 4, toVisibility],
    )
    expect(state).toMatchObject({ visibility: true })
  })

  test.each([
    ['version 1', v1],
    ['version 2', [v1[0], 2, copy] as Release],
  ])(
    '[SC5] if the first record is of %s, a default that an edit of migrate loses is reported',
    async (_, first) => {
      const computed = ({ name, ...rest }: Old) => ({ ...rest, name: rest[name as string] ?? name })
      const { warnings } = await afterReleases(
        first,
        [withPrivacy(true), 2, copy],
        [withPrivacy(true), 2, computed],
        [withVisibility, 3, toVisibility],
      )
      expect(warnings).toEqual([expect.stringContaining('version 2 did not return isPrivate')])
    },
  )

  test('[SC5] a spread within a field does not hide that migrate drops a new one', async () => {
    const migrate = (old: { name: string; email: string; site?: object }) => ({
      name: old.name,
      email: old.email,
      site: { ...old.site, host: (old.email.split('@')[1] as string).trim() },
    })
    const fields = { name: '', email: '', site: { host: '' } }
    const { warnings } = await afterReleases(
      v1,
      [() => fields, 2, migrate],
      [() => ({ ...fields, isPrivate: true }), 2, migrate],
    )
    expect(warnings).toEqual([expect.stringContaining('migrate does not return isPrivate')])
  })

  test('[SC5] a change after a rollback is reported at each start', async () => {
    const renamed: Release = [() => ({ fullName: '', email: '' })]
    const rolledBack: Release[] = [v1, [withPrivacy(true), 2, copy], v1]
    expect((await afterReleases(...rolledBack, v1)).warnings).toEqual([])
    const { warnings } = await afterReleases(...rolledBack, renamed, renamed)
    expect(warnings).toEqual([expect.stringContaining('as in a rename')])
  })

  test('[SC5] after a rollback, no warning recommends the version that was rolled back', async () => {
    const withSite = (site: object) => () => ({ name: '', email: '', site })
    const before: Release = [withSite({})]
    const nested: Release = [withSite({ host: '' })]
    const { warnings } = await afterReleases(before, [withSite({}), 2, copy], before, nested, nested)
    expect(warnings.filter(warning => warning.includes('Set version: 2'))).toEqual([])
    if (alwaysStore) expect(warnings).toEqual([expect.stringMatching(/site\.host.*Set version: 3/)])
  })

  test('[SC5] a corrected release is compared with the one that was rolled back', async () => {
    const reverted: Release = [withPrivacy(true), 2, copy]
    expect((await afterReleases(v1, reverted, v1, v1, reverted)).warnings).toEqual([])
    const { warnings } = await afterReleases(v1, reverted, v1, v1, [withVisibility, 2, copy])
    expect(warnings).toEqual([
      expect.stringMatching(/isPrivate removed and visibility added.*Set version: 3/),
    ])
  })

  test('[SC5] an edit of migrate causes no warning about the fields of the first record', async () => {
    const computed = ({ name, ...rest }: Old) => ({ ...rest, name: rest[name as string] ?? name })
    const [state] = v1
    expect(
      (await afterReleases([state, 2, copy], [state, 2, computed], [state, 3, computed])).warnings,
    ).toEqual([])
  })

  test('[SC5] a new nested field is reported, although migrate names another field with its name', async () => {
    const migrate = (old: { email: string }) => ({ ...old, name: (old.email.split('@')[1] as string).trim() })
    const { warnings } = await afterReleases(
      [() => ({ name: '', email: '', notify: {} })],
      [() => ({ name: '', email: '', notify: { email: true } }), 2, migrate],
    )
    expect(warnings).toContainEqual(expect.stringContaining('notify.email'))
  })

  test('[SC5] an initial state that waits for a clock that has gone back does not hang the start', async () => {
    let lastMs = 0
    const state = () => {
      let nowMs = Date.now()
      while (nowMs < lastMs) nowMs = Date.now()
      lastMs = nowMs
      return { name: '', email: '' }
    }
    expect((await afterReleases(v1, [state])).warnings).toEqual([])
  })

  test('[SC5] a nested field that migrate adds causes no warning, even if it rejects the initial state', async () => {
    const migrate = (old: { email: string; site: object }) => ({
      ...old,
      site: { ...old.site, host: (old.email.split('@')[1] as string).trim() },
    })
    const before: Release = [() => ({ name: '', email: '', site: { path: '' } })]
    const after: Release = [() => ({ name: '', email: '', site: { path: '', host: '' } }), 2, migrate]
    expect((await afterReleases(before, after)).warnings).toEqual([])
    expect((await afterReleases(before, after, after)).warnings).toEqual([])
  })

  test('[SC5] a new default that holds the current second or day is reported', async () => {
    const clock = Date
    const { warnings } = await afterReleases(v1, [
      () => ({ name: '', email: '', second: Math.floor(Date.now() / 1_000), day: new Date().toDateString() }),
    ])
    expect(warnings).toEqual([expect.stringMatching(/second has a random default.*day has a random default/)])
    expect(Date).toBe(clock)
  })
})
