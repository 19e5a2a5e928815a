/** Three releases of one actor type, and the start of a member with one of them. */
import type { Application } from '../application/application.ts'
import { type Actor, actor, collection } from '../index.ts'

export const profiles = (state: () => object, more = {}) =>
  actor({ type: 'profiles', state, ...more }) as never
export const first = () => profiles(() => ({ name: '' }))
export const second = (more = {}) => profiles(() => ({ name: '', isPrivate: true }), more)
export const third = (version = 2) =>
  actor({
    type: 'profiles',
    version,
    state: () => ({ name: '', visibility: '', log: collection<string>() }),
    migrate: ({ name, isPrivate }: { name: string; isPrivate: boolean }) => ({
      name,
      visibility: isPrivate ? 'private' : 'public',
      log: [String(isPrivate)],
    }),
    index: { visibility: profile => profile.visibility },
  })
export type Profile = ReturnType<typeof third>

/** What a member does when it starts with this definition. */
export async function start<Type extends Actor>(
  app: Application,
  type: Type,
  warnings: string[] = [],
): Promise<Type> {
  // A restart has no earlier definition, whereas a reload rejects an unrelated one.
  app.wiring.registry.actors.clear()
  app.wiring.define([type])
  await app.wiring.checkInitialStates(warning => warnings.push(warning))
  return type
}

export const rename = ({ phone, ...rest }: { phone?: string }) => ({ mobile: phone, ...rest })
