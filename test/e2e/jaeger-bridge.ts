/** Jaeger 1.31 has no OTLP receiver. This server receives OTLP, and forwards the spans in the format of `jaeger.thrift`. */
import { createServer, type Server } from 'node:http'
import { buffer } from 'node:stream/consumers'
import { clean } from '../../dashboard/server/traces/clean.ts'
import { type SpanV1, traceV1 } from '../../dashboard/server/traces/jaeger/trace-v1.ts'
import { batchesOf } from '../../dashboard/server/traces/otlp/batch-decoder.ts'
import { protobufFormat } from '../../dashboard/server/traces/otlp/protobuf.ts'
import type { Tag } from '../../dashboard/server/traces/tags.ts'

export function otlpBridge(collectorUrl: string): Server {
  return createServer((request, response) => {
    buffer(request)
      .then(body => forward(body, collectorUrl))
      .then(
        () => response.end(),
        error =>
          response
            .writeHead(503, { 'content-type': 'application/json' })
            .end(JSON.stringify({ message: String(error) })),
      )
  })
}

async function forward(request: Buffer, collectorUrl: string): Promise<void> {
  const { traces } = clean(batchesOf(request, protobufFormat).flatMap(read => read()))
  for (const [traceId, parts] of traces) {
    const { spans, processes } = traceV1(traceId, parts)
    for (const [processId, { serviceName, tags }] of Object.entries(processes)) {
      const batch = struct({
        1: struct({ 1: text(serviceName), 2: list(tags.map(encodeTag)) }),
        2: list(spans.filter(span => span.processID === processId).map(encodeSpan)),
      })
      const response = await fetch(`${collectorUrl}/api/traces`, {
        method: 'POST',
        headers: { 'content-type': 'application/x-thrift' },
        body: new Uint8Array(batch.bytes),
      })
      if (!response.ok) throw new Error(await response.text())
    }
  }
}

function encodeSpan(span: SpanV1): Value {
  const references = span.references.map(({ refType, traceID, spanID }) =>
    struct({
      1: i32(refType === 'CHILD_OF' ? 0 : 1),
      2: id(traceID.slice(16)),
      3: id(traceID.slice(0, 16)),
      4: id(spanID),
    }),
  )
  return struct({
    1: id(span.traceID.slice(16)),
    2: id(span.traceID.slice(0, 16)),
    3: id(span.spanID),
    // The parent is among the references.
    4: i64(0),
    5: text(span.operationName),
    6: list(references),
    7: i32(span.flags),
    8: i64(span.startTime),
    9: i64(span.duration),
    10: list(span.tags.map(encodeTag)),
    11: list(span.logs.map(log => struct({ 1: i64(log.timestamp), 2: list(log.fields.map(encodeTag)) }))),
  })
}

function encodeTag({ key, type, value }: Tag): Value {
  if (type === 'float64') return struct({ 1: text(key), 2: i32(1), 4: double(Number(value)) })
  if (type === 'bool') return struct({ 1: text(key), 2: i32(2), 5: bool(value === true) })
  if (type === 'int64') return struct({ 1: text(key), 2: i32(3), 6: i64(Number(value)) })
  return struct({ 1: text(key), 2: i32(0), 3: text(String(value)) })
}

/** A value in Thrift's binary protocol. */
interface Value {
  readonly type: number
  readonly bytes: Buffer
}
const types = { stop: 0, bool: 2, double: 4, i32: 8, i64: 10, string: 11, struct: 12, list: 15 }

function fixed(type: number, size: number, write: (bytes: Buffer) => unknown): Value {
  const bytes = Buffer.alloc(size)
  write(bytes)
  return { type, bytes }
}
const joined = (type: number, ...parts: Buffer[]): Value => ({ type, bytes: Buffer.concat(parts) })
const bool = (value: boolean): Value => joined(types.bool, Buffer.of(Number(value)))
const double = (value: number): Value => fixed(types.double, 8, bytes => bytes.writeDoubleBE(value))
const i32 = (value: number): Value => fixed(types.i32, 4, bytes => bytes.writeInt32BE(value))
const i64 = (value: number): Value => fixed(types.i64, 8, bytes => bytes.writeBigInt64BE(BigInt(value)))
const id = (hex: string): Value => joined(types.i64, Buffer.from(hex, 'hex'))
const text = (value: string): Value =>
  joined(types.string, i32(Buffer.byteLength(value)).bytes, Buffer.from(value))
const list = (structs: readonly Value[]): Value =>
  joined(types.list, Buffer.of(types.struct), i32(structs.length).bytes, ...structs.map(({ bytes }) => bytes))

/** `fields`: by field id. */
function struct(fields: Readonly<Record<number, Value>>): Value {
  const parts = Object.entries(fields).flatMap(([field, { type, bytes }]) => [
    Buffer.of(type, 0, Number(field)),
    bytes,
  ])
  return joined(types.struct, ...parts, Buffer.of(types.stop))
}
