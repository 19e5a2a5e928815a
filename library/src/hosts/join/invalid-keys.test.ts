/** A member records its calls, which a simulated process does not. */
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join as inFolder } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { actor } from '../../data/model/actors/definition.ts'
import { join } from './join.ts'

const Note = actor({ type: 'notes', state: () => ({ text: '' }) })

test('[AP110] a member names an actor type, a key or a prefix of the wrong type', async () => {
  const data = mkdtempSync(inFolder(tmpdir(), 'synod-keys-'))
  const app = await join({ actors: [Note], data })
  onTestFinished(async () => {
    await app.leave()
    rmSync(data, { recursive: true })
  })
  await expect(app.list(Note, undefined as never)).rejects.toThrow('the prefix is undefined')
  await expect(app.list(Note, { limit: 1 } as never)).rejects.toThrow('the prefix is { limit: … }')
  await expect(app.count(Note, null as never)).rejects.toThrow('the prefix is null')
  await expect(app.read(Note, 7 as never)).rejects.toThrow('must be a string, not 7 (a number)')
  for (const given of [undefined, 'notes'] as never[]) {
    const message = 'the first argument must be an actor type, not '
    for (const method of ['list', 'read', 'count', 'exists'] as const)
      await expect(Object(app)[method](given, '')).rejects.toThrow(`${method}: ${message}`)
    expect(() => app.get(given, 'a')).toThrow(`get: ${message}`)
    expect(() => app.watch(given, 'a')).toThrow(`watch: ${message}`)
  }
})
