/**
 * Reads an OTLP message some spans at a time. Decoded as a whole, a large one would take ten times its size in memory,
 * and keep everybody else waiting.
 */

import { tooLarge } from '../clean.ts'
import { limits } from '../limits.ts'
import { UnservedRequest } from './body.ts'

/** The messages from the outside in, each with the list that leads to the spans. */
export type Message = 'ExportTraceServiceRequest' | 'ResourceSpans' | 'ScopeSpans' | 'Span'
export type List = 'resourceSpans' | 'scopeSpans' | 'spans'

/** One of OTLP's encodings. Both functions may throw if the message is malformed. */
export interface Format {
  /** Returns the message without the elements of a list, each of which is a message. */
  readonly split: (message: Buffer, list: List, take: (element: Buffer) => void) => Buffer
  readonly decode: (message: Buffer, type: Message) => unknown
}

/** Decodes some spans: a part of the field `resourceSpans`. Throws `UnservedRequest` if one of them is malformed. */
export type Portion = () => readonly object[]

const spansAtOnce = 1_000

/** Throws `UnservedRequest` if the message is malformed, as far as it is read here. */
export function portionsOf(body: Buffer, format: Format): Portion[] {
  const portions: Portion[][] = [[]]
  let room = spansAtOnce
  for (const resource of opened(body, 'ExportTraceServiceRequest', 'resourceSpans', format).elements) {
    const scopes = opened(resource, 'ResourceSpans', 'scopeSpans', format)
    for (const scope of scopes.elements) {
      const { about, elements } = opened(scope, 'ScopeSpans', 'spans', format)
      for (let at = 0; at < elements.length; ) {
        const some = elements.slice(at, at + room)
        at += some.length
        room -= some.length
        portions.at(-1)?.push(() => {
          const spans = some.map(span => decoded(span, 'Span', format) ?? tooLarge)
          return [{ ...scopes.about, scopeSpans: [{ ...about, spans }] }]
        })
        if (room > 0) continue
        portions.push([])
        room = spansAtOnce
      }
    }
  }
  return portions.map(parts => () => parts.flatMap(part => part()))
}

function opened(message: Buffer, type: Message, list: List, format: Format) {
  const elements: Buffer[] = []
  const take = (element: Buffer) => {
    if (elements.push(element) > limits.spansPerRequest) throw tooMany
  }
  const rest = readable(() => format.split(message, list, take))
  const about = decoded(rest, type, format)
  if (about === undefined) throw new UnservedRequest(413, `the body has a ${type} that is too large`)
  return { about, elements }
}

const tooMany = new UnservedRequest(
  413,
  `the body has more than ${limits.spansPerRequest} spans: send smaller batches`,
)

/** Undefined if the message is too large. */
function decoded(message: Buffer, type: Message, { decode }: Format): object | undefined {
  if (message.length > limits.decodedBytes) return undefined
  const fields = readable(() => decode(message, type))
  if (typeof fields === 'object' && fields !== null) return fields
  throw new UnservedRequest(400, `the body is not an OTLP message: a ${type} is ${fields}`)
}

function readable<Result>(read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    if (error instanceof UnservedRequest) throw error
    throw new UnservedRequest(
      400,
      `the body is not a valid OTLP message: ${(error as Error).message.slice(0, 200)}`,
    )
  }
}
