/** Three releases of one actor type, and the start of a member with one of them. */
import { vi } from 'vitest'
import type { Application } from '../../application/application.ts'
import { type Actor, actor, collection } from '../../index.ts'
import { RowCheck } from '../model/actors/row-check.ts'
import { decodeRecord, encodeRecord } from '../model/values/tags.ts'
import { recordRows, type VersionRecord } from './version-record.ts'

export const profiles = (state: () => object, more = {}) =>
  actor({ type: 'profiles', state, ...more }) as never
export const emptyStep = { from: [], to: [] }
export const first = () => profiles(() => ({ name: '' }))
export const second = (more = {}) => profiles(() => ({ name: '', isPrivate: true }), more)
export const third = (version = 2) =>
  actor({
    type: 'profiles',
    version,
    state: () => ({ name: '', visibility: '', log: collection<string>() }),
    migrations: {
      ...(version > 2 && { 2: emptyStep }),
      [version]: {
        from: ['isPrivate'],
        to: ['visibility', 'log'],
        run: ({ isPrivate }: { isPrivate: boolean }) => ({
          visibility: isPrivate ? 'private' : 'public',
          log: [String(isPrivate)],
        }),
      },
    },
    index: { visibility: profile => profile.visibility },
  })
export type Profile = ReturnType<typeof third>

/** What a member does when it starts with this definition. */
export async function start<Type extends Actor>(
  app: Application,
  type: Type,
  warnings: string[] = [],
): Promise<Type> {
  await app.wiring.reload([type])
  await app.wiring.checkInitialStates(warning => warnings.push(warning))
  return type
}

/** Like `start`, but as if the rows lay beyond the part of their type that a start has time for. */
export async function startUnscanned<Type extends Actor>(app: Application, type: Type): Promise<Type> {
  const visit = vi.spyOn(RowCheck.prototype, 'visit').mockImplementation(() => undefined)
  try {
    return await start(app, type)
  } finally {
    visit.mockRestore()
  }
}

/** Changes the record as if the code of this version had converted the earlier ones with a `migrate` function. */
export async function recordMigrate(
  { wiring }: Application,
  { type, definition }: Actor,
  more = {},
): Promise<void> {
  const [, row] = recordRows(type)
  await wiring.calls.unrecorded(async caller => {
    const [found] = await wiring.store.readRows([row], caller)
    const versions = decodeRecord<VersionRecord>(found?.value ?? null).versions.map(entry =>
      entry.version === definition.version
        ? { ...entry, coversEarlier: false, migratesTo: entry.version, ...more }
        : entry,
    )
    await wiring.store.commitAlone([{ op: 'put', ...row, value: encodeRecord({ versions }) }], caller, false)
  })
}
