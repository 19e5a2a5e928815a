/** Loads all actor definitions from the file that `--module` names. `loadActorModule` needs a type in advance. */
import { statSync } from 'node:fs'
import { resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { errorMessage } from '@synod/runtime/errors'
import type { Actor } from '../../app/model/actors/definition.ts'
import { isFields } from '../../app/model/actors/row.ts'
import { exitCode, Failure } from '../../process/failure.ts'

/** Reaches the definitions in `export default { actors: [Wallet] }`. */
const maxExportDepth = 3

/** Runs the module in this process. Throws `Failure` unless it exports actors, and one definition of each type. */
export async function loadActors(file: string): Promise<readonly Actor[]> {
  const failure = (problem: string): Failure => new Failure(`--module ${file} ${problem}`, exitCode.usage)
  if (!statSync(file, { throwIfNoEntry: false })?.isFile()) throw failure('is not a file')
  const exports: object = await import(pathToFileURL(resolve(file)).href).catch((error: unknown) => {
    throw failure(`cannot be loaded: ${errorMessage(error)}`)
  })
  const actors = [...new Set(actorsIn(exports, maxExportDepth))]
  if (actors.length === 0) throw failure('exports no actor type; export the result of actor({ … })')
  const duplicate = actors.find(actor => actors.some(other => other !== actor && other.type === actor.type))
  if (duplicate !== undefined)
    throw failure(`exports several definitions of the actor type ${duplicate.type}`)
  return actors
}

function actorsIn(value: unknown, depth: number): Actor[] {
  if (isFields(value) && typeof value.type === 'string') {
    if (isFields(value.definition)) return [value as unknown as Actor]
    if (Array.isArray(value.specs)) return []
  }
  if (depth === 0 || typeof value !== 'object' || value === null) return []
  return Object.values(value).flatMap(part => actorsIn(part, depth - 1))
}
