/** Loads an application's definitions from the file that `--module` names. */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { suggestion } from '@synod/cluster/config/suggestions.ts'
import type { Failure } from '@synod/cluster/process/failure.ts'
import type { Actor } from '@synod/library/data/model/actors/definition.ts'
import { isFields } from '@synod/library/data/model/actors/row.ts'
import type { Saga } from '@synod/library/runs/journal/definition.ts'
import { errorMessage } from '@synod/runtime/errors'
import { usageError } from '../program/command.ts'

export interface Definitions {
  readonly actors: readonly Actor[]
  readonly sagas: readonly Saga[]
}

export interface ActorModule extends Definitions {
  /** The definition of the requested type. */
  readonly actor: Actor
}

/** Reaches the definitions in `export default { actors: [Wallet] }`. */
const maxExportDepth = 3

const loadRemedy =
  'The module runs in this process, so install its packages, and set the environment variables that it reads. Declare import ' +
  'aliases under paths in tsconfig.json. If it needs styles, images, decorators or a bundler plugin, move the definitions to a ' +
  'file without them, or pass a bundle of it.'

/** Runs the module in this process. Throws `Failure` unless it exports exactly one actor with this type. */
export async function loadActorModule(file: string, type: string): Promise<ActorModule> {
  const { actors, sagas } = await exportedDefinitions(file)
  const [actor, duplicate] = actors.filter(one => one.type === type)
  if (actor === undefined) {
    const types = actors.map(one => one.type)
    const hint = types.length === 0 ? 'export the result of actor({ … })' : suggestion(type, types)
    throw failure(file, `exports no actor type ${type}; ${hint}`)
  }
  if (duplicate !== undefined) throw failure(file, `exports several definitions of the actor type ${type}`)
  return { actor, actors, sagas }
}

/** The same for several actor and run types, or for all that the module exports if `types` is empty. */
export async function loadDefinitions(file: string, types: readonly string[]): Promise<Definitions> {
  const { actors, sagas } = await exportedDefinitions(file)
  const exported = [...actors, ...sagas].map(one => one.type)
  if (exported.length === 0) throw failure(file, 'exports no definition; export the result of actor({ … })')
  const wanted = types.length === 0 ? exported : types
  for (const type of wanted) {
    if (!exported.includes(type))
      throw failure(file, `exports no type ${type}; ${suggestion(type, exported)}`)
    if (exported.indexOf(type) !== exported.lastIndexOf(type))
      throw failure(file, `exports several definitions of the type ${type}`)
  }
  const isWanted = ({ type }: Actor | Saga): boolean => wanted.includes(type)
  return { actors: actors.filter(isWanted), sagas: sagas.filter(isWanted) }
}

async function exportedDefinitions(file: string): Promise<Definitions> {
  if (!statSync(file, { throwIfNoEntry: false })?.isFile()) throw failure(file, 'is not a file')
  const exports = await importSource(file).catch((error: unknown) => {
    throw failure(file, `cannot be loaded: ${errorMessage(error)}\n${loadRemedy}`)
  })
  const definitions = [...new Set(definitionsIn(exports, maxExportDepth))]
  return {
    actors: definitions.filter(one => 'definition' in one),
    sagas: definitions.filter((one): one is Saga => !('definition' in one)),
  }
}

/** [MG14] Node.js gets the first attempt, so that a file that it can run has the same functions here as in the application. */
async function importSource(file: string): Promise<object> {
  const path = resolve(file)
  try {
    return await import(pathToFileURL(path).href)
  } catch {
    // If the file itself is at fault, the second attempt throws the same error.
    const { importCompiled } = await import('./import-compiled.ts')
    return await importCompiled(path)
  }
}

function failure(file: string, problem: string): Failure {
  return usageError(`--module ${file} ${problem}`)
}

function definitionsIn(value: unknown, depth: number): (Actor | Saga)[] {
  if (isFields(value) && typeof value.type === 'string') {
    if (isFields(value.definition) || Array.isArray(value.specs)) return [value as unknown as Actor | Saga]
  }
  if (depth === 0 || typeof value !== 'object' || value === null) return []
  return Object.values(value).flatMap(part => definitionsIn(part, depth - 1))
}
