/**
 * The message type in a fault rule. It must be one that nodes send each other, or the rule would silently do nothing.
 */
import { type MessageKind, messages, messageTypes } from '@synod/actors'
import { z } from 'zod'
import { nearest } from '../../config/suggestions.ts'

/** `reply` stands for the answers to requests, which have no type of their own. */
export const messageTypeNames: readonly string[] = [...messageTypes.betweenNodes, 'reply'].sort()

/** The types of messages that an actor handles, for a crash at a step. */
export const handledTypeNames: readonly string[] = messageTypes.betweenNodes

export interface MessageType {
  readonly about: MessageKind['about'] | 'answers'
  /** A crash can happen when an actor handles it. */
  readonly isHandled: boolean
}

/** For people who choose one: by name. */
export const describedTypes: Readonly<Record<string, MessageType>> = Object.fromEntries(
  messageTypeNames.map(name => {
    const about = Object.values(messages).find(kinds => name in kinds)?.[name]?.about ?? 'answers'
    return [name, { about, isHandled: handledTypeNames.includes(name) }]
  }),
)

/** The problem with a name, or undefined if it is valid. */
export function unfitType(name: string, valid = messageTypeNames): string | undefined {
  if (valid.includes(name)) return undefined
  const all = `message types between nodes: ${valid.join(', ')}`
  const shown = JSON.stringify(name.slice(0, 40))
  if (messageTypes.local.includes(name))
    return `${shown} stays within a node, where faults do not apply; ${all}`
  const near = nearest(name, valid)
  const meant = near === undefined ? '' : `did you mean ${JSON.stringify(near)}? `
  return `there is no message type ${shown}; ${meant}${all}`
}

export const messageTypeSchema = typeIn(messageTypeNames)
export const handledTypeSchema = typeIn(handledTypeNames)

function typeIn(valid: readonly string[]): z.ZodType<string, string> {
  return z.string().superRefine((name, context) => {
    const message = unfitType(name, valid)
    if (message !== undefined) context.addIssue({ code: 'custom', message })
  })
}

/** What a message is about, by the type of the actor that gets it. Undefined for the messages of a node itself. */
export function subjectOf(actorType: string, type: string): string | undefined {
  return messages[actorType]?.[type]?.about
}
