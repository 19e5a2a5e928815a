/** Loads an application's definitions from the file that `--module` names. */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { errorMessage } from '@synod/runtime/errors'
import type { Actor } from '../../app/model/actors/definition.ts'
import { isFields } from '../../app/model/actors/row.ts'
import type { Saga } from '../../app/model/sagas/definition.ts'
import { suggestion } from '../../config/suggestions.ts'
import { exitCode, Failure } from '../../process/failure.ts'

export interface ActorModule {
  /** The definition of the requested type. */
  readonly actor: Actor
  readonly actors: readonly Actor[]
  readonly sagas: readonly Saga[]
}

/** Reaches the definitions in `export default { actors: [Wallet] }`. */
const maxExportDepth = 3

/** Runs the module in this process. Throws `Failure` unless it exports exactly one actor with this type. */
export async function loadActorModule(file: string, type: string): Promise<ActorModule> {
  const failure = (problem: string): Failure => new Failure(`--module ${file} ${problem}`, exitCode.usage)
  if (!statSync(file, { throwIfNoEntry: false })?.isFile()) throw failure('is not a file')
  const exports: object = await import(pathToFileURL(resolve(file)).href).catch((error: unknown) => {
    throw failure(`cannot be loaded: ${errorMessage(error)}`)
  })
  const definitions = [...new Set(definitionsIn(exports, maxExportDepth))]
  const actors = definitions.filter(one => 'definition' in one)
  const [actor, duplicate] = actors.filter(one => one.type === type)
  if (actor === undefined) {
    const types = actors.map(one => one.type)
    const hint = types.length === 0 ? 'export the result of actor({ … })' : suggestion(type, types)
    throw failure(`exports no actor type ${type}; ${hint}`)
  }
  if (duplicate !== undefined) throw failure(`exports several definitions of the actor type ${type}`)
  return { actor, actors, sagas: definitions.filter((one): one is Saga => !('definition' in one)) }
}

function definitionsIn(value: unknown, depth: number): (Actor | Saga)[] {
  if (isFields(value) && typeof value.type === 'string') {
    if (isFields(value.definition) || Array.isArray(value.specs)) return [value as unknown as Actor | Saga]
  }
  if (depth === 0 || typeof value !== 'object' || value === null) return []
  return Object.values(value).flatMap(part => definitionsIn(part, depth - 1))
}
