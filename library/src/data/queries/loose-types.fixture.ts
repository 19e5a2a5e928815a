/** Definitions of one type whose state differs between releases, so that the compiler cannot know it. */
import type { Application } from '../../application/application.ts'
import { type Actor, actor } from '../model/actors/definition.ts'
import type { RecordMethods } from '../model/actors/records.ts'

export type LooseState = Record<string, unknown>
export type LooseActor = Actor<RecordMethods<LooseState>, LooseState>

export function define(options: object): LooseActor {
  return actor({ type: 'issues', ...options } as never) as unknown as LooseActor
}

export function keysOf(listed: readonly { readonly key: string }[]): string[] {
  return listed.map(({ key }) => key)
}

/** A simulated member does not record its definitions when it starts. */
export async function record(...members: readonly Application[]): Promise<void> {
  for (const { wiring } of members) await wiring.checkInitialStates(() => undefined)
}
