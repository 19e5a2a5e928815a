/** A protocol from a file of the reader: one more row in the table of a lesson. */
import { basename, resolve } from 'node:path'
import { pathToFileURL } from 'node:url'
import { codeOf, Failure } from '@synod/cluster/process/failure.ts'
import { type AnyActorType, errorMessage } from '@synod/runtime/protocol'
import type { Protocol } from './lesson.ts'
import { sentenceOf } from './step-text.ts'
import type { Unfit } from './verdict.ts'

/** Throws `Failure` if the file cannot be loaded, or holds no actor. */
export async function ownProtocol(file: string): Promise<Protocol> {
  const exported = await loaded(resolve(file))
  const type = [exported.default, ...Object.values(exported)].find(isActorType)
  if (type === undefined) {
    const wanted = 'export const mine = { type, start, receive, describe }'
    throw new Failure(`${file} exports no protocol; expected: ${wanted} (--init FILE writes a starter)`)
  }
  return { title: basename(file), summary: '', type }
}

async function loaded(path: string): Promise<{ readonly default?: unknown }> {
  try {
    return await import(pathToFileURL(path).href)
  } catch (error) {
    const cause = errorMessage(error)
    const isCommonJs = /token 'export'|outside a module/.test(cause)
    const remedy = isCommonJs ? '; use the extension .mts, or set "type": "module" in package.json' : ''
    throw new Failure(`${path} cannot be loaded: ${cause}${remedy}`)
  }
}

function isActorType(value: unknown): value is AnyActorType {
  if (typeof value !== 'object' || value === null) return false
  const { type, start, receive, describe } = value as Partial<AnyActorType>
  const parts = [start, receive, describe]
  return typeof type === 'string' && type !== '' && parts.every(part => typeof part === 'function')
}

const remedies: Readonly<Record<string, string>> = {
  unsearchableState: 'keep only data in the state: objects, lists, Maps, Sets, strings and numbers',
  endlessMessages: 'respond to each message at most once',
  missingStep: '`describe` must return { step }',
}
const lastSteps = 5

/** What is wrong with it, where, and what to change. */
export function whyUnfit(file: string, { message, way, cause }: Unfit): string {
  const name = basename(file)
  const line = cause instanceof Error ? /^\d+/.exec(cause.stack?.split(`${name}:`)[1] ?? '')?.[0] : undefined
  const remedy = remedies[codeOf(cause)]
  const steps = way.map((move, at) => `${String(at + 1).padStart(4)}  ${sentenceOf(move)}`)
  return [
    `${name} is not a working protocol: ${message}${line === undefined ? '' : ` (line ${line})`}`,
    ...steps.slice(-lastSteps),
    ...(remedy === undefined ? [] : [`To fix it: ${remedy}.`]),
  ].join('\n')
}
