/**
 * The messages of OTLP's trace service that the store reads and writes, by opentelemetry-proto 1.x. Fields that it does
 * not keep are left out: a decoder skips them.
 */
import protobuf from 'protobufjs/light.js'
import type { Format, List } from './batch-decoder.ts'

type Field = readonly [number: number, type: string, rule?: 'repeated']
type Messages = Readonly<Record<string, Readonly<Record<string, Field>>>>

const attributed = (attributes: number, dropped: number) =>
  ({
    attributes: [attributes, 'KeyValue', 'repeated'],
    droppedAttributesCount: [dropped, 'uint32'],
  }) as const satisfies Record<string, Field>

const messages: Messages = {
  ExportTraceServiceRequest: { resourceSpans: [1, 'ResourceSpans', 'repeated'] },
  ExportTraceServiceResponse: { partialSuccess: [1, 'ExportTracePartialSuccess'] },
  ExportTracePartialSuccess: { rejectedSpans: [1, 'int64'], errorMessage: [2, 'string'] },
  /** google.rpc.Status, which explains a refusal. */
  Refusal: { code: [1, 'int32'], message: [2, 'string'] },
  ResourceSpans: {
    resource: [1, 'Resource'],
    scopeSpans: [2, 'ScopeSpans', 'repeated'],
    schemaUrl: [3, 'string'],
  },
  Resource: attributed(1, 2),
  ScopeSpans: { scope: [1, 'Scope'], spans: [2, 'Span', 'repeated'], schemaUrl: [3, 'string'] },
  Scope: { name: [1, 'string'], version: [2, 'string'], ...attributed(3, 4) },
  Span: {
    traceId: [1, 'bytes'],
    spanId: [2, 'bytes'],
    traceState: [3, 'string'],
    parentSpanId: [4, 'bytes'],
    flags: [16, 'fixed32'],
    name: [5, 'string'],
    kind: [6, 'int32'],
    startTimeUnixNano: [7, 'fixed64'],
    endTimeUnixNano: [8, 'fixed64'],
    ...attributed(9, 10),
    events: [11, 'Event', 'repeated'],
    droppedEventsCount: [12, 'uint32'],
    links: [13, 'Link', 'repeated'],
    droppedLinksCount: [14, 'uint32'],
    status: [15, 'Status'],
  },
  Event: { timeUnixNano: [1, 'fixed64'], name: [2, 'string'], ...attributed(3, 4) },
  Link: {
    traceId: [1, 'bytes'],
    spanId: [2, 'bytes'],
    traceState: [3, 'string'],
    ...attributed(4, 5),
    flags: [6, 'fixed32'],
  },
  Status: { message: [2, 'string'], code: [3, 'int32'] },
  KeyValue: { key: [1, 'string'], value: [2, 'AnyValue'] },
  AnyValue: {
    stringValue: [1, 'string'],
    boolValue: [2, 'bool'],
    intValue: [3, 'int64'],
    doubleValue: [4, 'double'],
    arrayValue: [5, 'ArrayValue'],
    kvlistValue: [6, 'KeyValueList'],
    bytesValue: [7, 'bytes'],
  },
  ArrayValue: { values: [1, 'AnyValue', 'repeated'] },
  KeyValueList: { values: [1, 'KeyValue', 'repeated'] },
}

const root = protobuf.Root.fromJSON({
  nested: Object.fromEntries(
    Object.entries(messages).map(([message, fields]) => {
      const entries = Object.entries(fields).map(([name, [id, type, rule]]) => [
        name,
        { id, type, ...(rule && { rule }) },
      ])
      const oneofs = message === 'AnyValue' ? { value: { oneof: Object.keys(fields) } } : {}
      return [message, { fields: Object.fromEntries(entries), oneofs }]
    }),
  ),
})

/** Objects are like those of the JSON encoding, but have bytes as bytes. */
export const protobufFormat: Format = {
  split: splitProtobuf,
  decode: (message, type) => {
    const read = root.lookupType(type)
    return read.toObject(read.decode(message), { longs: String })
  },
}

const lists: Readonly<Record<List, number>> = { resourceSpans: 1, scopeSpans: 2, spans: 2 }

function splitProtobuf(message: Buffer, list: List, take: (element: Buffer) => void): Buffer {
  const reader = protobuf.Reader.create(message)
  const rest: Buffer[] = []
  let copied = 0
  while (reader.pos < reader.len) {
    const field = reader.pos
    const tag = reader.uint32()
    if (tag !== ((lists[list] << 3) | 2)) {
      reader.skipType(tag & 7)
      continue
    }
    const length = reader.uint32()
    const begin = reader.pos
    reader.skip(length)
    if (field > copied) rest.push(message.subarray(copied, field))
    take(message.subarray(begin, reader.pos))
    copied = reader.pos
  }
  return Buffer.concat([...rest, message.subarray(copied)])
}

export const requestType = root.lookupType('ExportTraceServiceRequest')
const response = root.lookupType('ExportTraceServiceResponse')
const refusal = root.lookupType('Refusal')

export function decodeRefusal(bytes: Uint8Array): object {
  return refusal.toObject(refusal.decode(bytes))
}

export function encodeResponse(answer: { readonly partialSuccess?: object }): Uint8Array {
  return response.encode(response.fromObject(answer)).finish()
}

export function encodeRefusal(message: string): Uint8Array {
  return refusal.encode(refusal.fromObject({ message })).finish()
}
