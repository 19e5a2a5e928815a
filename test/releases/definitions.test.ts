/** The records of a type that the previous release has written, including those of changes about which it only warned. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { LooseActor } from '../../library/src/data/queries/loose-types.fixture.ts'
import * as current from '../../library/src/index.ts'
import { libraryIn, previousSources } from './previous.fixture.ts'

type Library = typeof current

test('[SC5, SC9, SC12] the code that ran on the previous release starts, and its next change is checked', async () => {
  const released = libraryIn(await previousSources())
  const data = mkdtempSync(join(tmpdir(), 'synod-definitions-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const logger = { info: () => undefined, warn: () => undefined, error: console.error }
  const run = async (library: Library, fields: object, options: object = {}): Promise<unknown> => {
    const type = library.actor({
      type: 'users',
      state: () => ({ ...fields, id: Math.random(), nick: undefined, visits: library.counter(0) }),
      index: { email: library.unique('email') },
      ...options,
    } as never) as unknown as LooseActor
    const app = await library.join({ actors: [type], data, logger, deadlineMs: 60_000 })
    try {
      const ann = app.get(type, 'ann')
      return (await ann.get()) ?? (await ann.create({}))
    } finally {
      await app.leave()
    }
  }
  const retyped = { total: 0, box: { size: 0, width: undefined } }
  const [withDefault, second] = [{ ...retyped, isPublic: false }, { version: 2 }]
  const next = [
    { ...retyped, isPublic: true },
    { ...second, removed: ['phone'], index: {} },
  ] as const

  await run(released, { total: '', box: {}, phone: '1' })
  await run(released, { total: '', box: {}, phone: '1' }, second)
  await run(released, withDefault, second)
  expect(await run(current, withDefault, second)).toMatchObject({ phone: '1', isPublic: false })
  await expect(run(current, { ...withDefault, age: 0 }, second)).rejects.toThrow("removed: ['phone']")
  const hidden = await run(current, ...next)
  expect([hidden, Object.hasOwn(hidden as object, 'phone')]).toMatchObject([{ isPublic: false }, false])

  // The previous release can use the record, and what it starts after a rollback is accepted too.
  for (const library of [current, released, current]) await run(library, withDefault, second)
  for (const library of [released, current]) await run(library, { sum: 0 }, second)
})
