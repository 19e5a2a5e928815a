/** The records and the rows of a type, in an upgrade from the previous release and in a rollback to it. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { LooseActor } from '../../library/src/data/queries/loose-types.fixture.ts'
import * as current from '../../library/src/index.ts'
import { libraryIn, previousSources } from './previous.fixture.ts'

type Library = typeof current

test('[SC5, SC9, SC12, SC14] the code that ran on the previous release starts, and its next change is checked', async () => {
  const released = libraryIn(await previousSources())
  const data = mkdtempSync(join(tmpdir(), 'synod-definitions-'))
  onTestFinished(() => rmSync(data, { recursive: true }))
  const logger = { info: () => undefined, warn: () => undefined, error: console.error }
  const run = async (
    library: Library,
    fields: object,
    options: object = {},
    values = {},
  ): Promise<unknown> => {
    const type = library.actor({
      type: 'users',
      state: () => ({ ...fields, id: Math.random(), nick: undefined, visits: library.counter(0) }),
      index: { undeclared: 'email' },
      ...options,
    } as never) as unknown as LooseActor
    const app = await library.join({ actors: [type], data, logger, deadlineMs: 60_000 })
    try {
      const ann = app.get(type, 'ann')
      return await ((await ann.get()) === undefined ? ann.create(values) : ann.update(values))
    } finally {
      await app.leave()
    }
  }
  const [first, plain] = [{ total: 0, phone: '' }, { index: {} }]
  await run(released, first, {}, { total: '20', phone: '1' })
  await run(released, { ...first, isPublic: false })
  const fields = { ...first, isPublic: true }
  await expect(run(current, fields)).rejects.toThrow('users "ann" cannot be read: total is a string')
  // A refused start has recorded nothing, so the release can repair the actor.
  await run(released, first, {}, { total: 20 })
  expect(await run(current, fields)).toMatchObject({ total: 20, phone: '1', isPublic: false })
  await expect(run(current, { total: 0, isPublic: true, mobile: '' }, plain)).rejects.toThrow(
    "removed: ['phone']",
  )

  // The release starts each definition that has run here, and keeps the pairs in the record.
  const [misspelt, corrected] = [
    { ...fields, titel: '' },
    { ...fields, title: '' },
  ]
  await run(current, misspelt, plain)
  for (const library of [current, released, current])
    expect(await run(library, corrected, plain, { title: 'Dr' })).toMatchObject({
      title: 'Dr',
      isPublic: false,
    })
  await run(released, corrected, plain, { title: 'Prof' })
  await expect(run(current, misspelt, plain)).rejects.toThrow('it has title instead of titel')
})
