/** Decodes OTLP in batches of spans. A whole message would take ten times its size in memory, and block other work. */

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

/** Decodes a part of the field `resourceSpans`. Throws `UnservedRequest` if a span is malformed. */
export type Batch = () => readonly object[]

const spansPerBatch = 1_000

/** Throws `UnservedRequest` if the structure around the spans is malformed. */
export function batchesOf(body: Buffer, format: Format): Batch[] {
  const batches: Batch[][] = [[]]
  let capacity = spansPerBatch
  for (const resource of splitMessage(body, 'ExportTraceServiceRequest', 'resourceSpans', format).elements) {
    const scopes = splitMessage(resource, 'ResourceSpans', 'scopeSpans', format)
    for (const scope of scopes.elements) {
      const { fields, elements } = splitMessage(scope, 'ScopeSpans', 'spans', format)
      for (let at = 0; at < elements.length; ) {
        const encoded = elements.slice(at, at + capacity)
        at += encoded.length
        capacity -= encoded.length
        batches.at(-1)?.push(() => {
          const spans = encoded.map(span => decoded(span, 'Span', format) ?? tooLarge)
          return [{ ...scopes.fields, scopeSpans: [{ ...fields, spans }] }]
        })
        if (capacity > 0) continue
        batches.push([])
        capacity = spansPerBatch
      }
    }
  }
  return batches.map(parts => () => parts.flatMap(part => part()))
}

function splitMessage(message: Buffer, type: Message, list: List, format: Format) {
  const elements: Buffer[] = []
  const take = (element: Buffer) => {
    if (elements.push(element) > limits.spansPerRequest) throw tooMany
  }
  const rest = rejectMalformed(() => format.split(message, list, take))
  const fields = decoded(rest, type, format)
  if (fields === undefined) throw new UnservedRequest(413, `the body has a ${type} that is too large`)
  return { fields, elements }
}

const tooMany = new UnservedRequest(
  413,
  `the body has more than ${limits.spansPerRequest} spans: send smaller batches`,
)

/** Undefined if the message is too large. */
function decoded(message: Buffer, type: Message, { decode }: Format): object | undefined {
  if (message.length > limits.decodedBytes) return undefined
  const fields = rejectMalformed(() => decode(message, type))
  if (typeof fields === 'object' && fields !== null) return fields
  throw new UnservedRequest(400, `the body is not an OTLP message: a ${type} is ${fields}`)
}

function rejectMalformed<Result>(read: () => Result): Result {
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
