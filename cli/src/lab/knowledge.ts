/** What a machine would still know after a crash, and what is only in its memory. */
import { type AnyActorType, actorOf, nodeOf } from '@synod/runtime/protocol'
import type { World } from '@synod/runtime/search'
import { actorOn, type Lesson } from './lesson.ts'

export interface Knowledge {
  readonly onDisk: Readonly<Record<string, string>>
  readonly inMemory: Readonly<Record<string, string>>
}

/** Undefined if the machine is gone. */
export function knowledgeOf(
  lesson: Lesson,
  world: World,
  type: AnyActorType,
  machine: string,
): Knowledge | undefined {
  const actor = actorOn(lesson, type, machine)
  const node = world.node(nodeOf(actor))
  const state = world.state(actor)
  if (node === undefined || state === undefined) return undefined
  const rows = [...node.rows.rows(actorOf(actor)).entries()]
  const onDisk = Object.fromEntries(rows.map(([key, value]) => [key, textOf(value)]))
  const described = Object.entries(type.describe(state) ?? {}).map(
    ([key, value]) => [key, textOf(value)] as const,
  )
  // The step that is on the disk, under whatever name, is in memory, too.
  const known = Object.values(onDisk)
  const isNew = ([key, text]: readonly [string, string]) =>
    text !== '' &&
    onDisk[key] === undefined &&
    !(key === 'step' && known.some(one => one.split(' ').includes(text)))
  return { onDisk, inMemory: Object.fromEntries(described.filter(isNew)) }
}

/** Of an object, the values; of a list of numbers by name, the names, too. */
function textOf(value: unknown): string {
  if (value === null || value === undefined || value === false) return ''
  if (typeof value !== 'object') return String(value)
  const all = Object.entries(value)
  const isList = all.every(([, item]) => typeof item === 'number')
  return all.map(([key, item]) => (isList ? `${key} ${item}` : textOf(item))).join(' ')
}
