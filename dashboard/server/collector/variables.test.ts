import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { OTLPTraceExporter as JsonExporter } from '@opentelemetry/exporter-trace-otlp-http'
import { afterAll, expect, test, vi } from 'vitest'
import type { Environment } from './endpoint.ts'
import { configureBackend } from './variables.ts'

const folder = mkdtempSync(join(tmpdir(), 'synod-variables-'))
afterAll(() => rmSync(folder, { recursive: true }))
writeFileSync(join(folder, 'ca.pem'), 'a certificate')

const url = 'http://jaeger:4318/v1/traces'

/** The destination by these variables, and what the log says about them. */
function by(environment: Environment, otlp?: string) {
  const lines: string[] = []
  const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: 'http://jaeger:4318', PWD: folder }
  for (const [name, value] of Object.entries({ ...endpoint, ...environment })) vi.stubEnv(name, value)
  try {
    const backend = configureBackend(otlp, '1', line => lines.push(line))
    const protocol = backend?.exporter instanceof JsonExporter ? 'http/json' : 'http/protobuf'
    return { destination: backend && { url: backend.url, protocol, timeoutMs: backend.timeoutMs }, lines }
  } finally {
    vi.unstubAllEnvs()
  }
}

const usual = { url, protocol: 'http/protobuf', timeoutMs: 10_000 }

test.each<[Environment, object]>([
  [{}, {}],
  [{ OTEL_SDK_DISABLED: '', OTEL_TRACES_EXPORTER: ' ', OTEL_EXPORTER_OTLP_PROTOCOL: '' }, {}],
  [{ OTEL_SDK_DISABLED: 'False', OTEL_TRACES_EXPORTER: 'console, OTLP' }, {}],
  [{ OTEL_EXPORTER_OTLP_PROTOCOL: 'HTTP/JSON' }, { protocol: 'http/json' }],
  [
    { OTEL_EXPORTER_OTLP_PROTOCOL: 'http/json', OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: 'http/protobuf' },
    { protocol: 'http/protobuf' },
  ],
  [{ OTEL_EXPORTER_OTLP_TIMEOUT: '5', OTEL_EXPORTER_OTLP_TRACES_TIMEOUT: ' 2000 ' }, { timeoutMs: 2_000 }],
  [{ OTEL_EXPORTER_OTLP_TIMEOUT: '0' }, { timeoutMs: 2 ** 31 - 1 }],
  [{ OTEL_EXPORTER_OTLP_COMPRESSION: 'GZIP' }, {}],
  [{ OTEL_EXPORTER_OTLP_COMPRESSION: 'gzip', OTEL_EXPORTER_OTLP_TRACES_COMPRESSION: 'none' }, {}],
  [{ OTEL_EXPORTER_OTLP_HEADERS: ' a = b%20c ,, Authorization=Basic x==,' }, {}],
  [{ OTEL_EXPORTER_OTLP_CERTIFICATE: 'ca.pem', OTEL_EXPORTER_OTLP_CLIENT_KEY: join(folder, 'ca.pem') }, {}],
  [{ OTEL_EXPORTER_OTLP_INSECURE: 'true', OTEL_SERVICE_NAME: 'other' }, {}],
])('%j is followed without a word', (environment, expected) => {
  expect(by(environment)).toEqual({ destination: { ...usual, ...expected }, lines: [] })
})

test.each<[Environment, string]>([
  [{ OTEL_SDK_DISABLED: 'yes' }, 'OTEL_SDK_DISABLED is ignored: use true or false'],
  [{ OTEL_TRACES_EXPORTER: 'otpl' }, 'OTEL_TRACES_EXPORTER is ignored: use otlp or none'],
  [
    { OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: 'grpc' },
    'OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=grpc is ignored: use http/protobuf (usually port 4318) or http/json',
  ],
  [
    { OTEL_EXPORTER_OTLP_COMPRESSION: 'zstd' },
    expect.stringContaining('OTEL_EXPORTER_OTLP_COMPRESSION is invalid'),
  ],
  ...['-1', '10s', '1.5'].map((text): [Environment, string] => [
    { OTEL_EXPORTER_OTLP_TIMEOUT: text },
    `OTEL_EXPORTER_OTLP_TIMEOUT=${text} is ignored: use an integer in milliseconds, or 0 for no limit`,
  ]),
  [{ OTEL_EXPORTER_OTLP_CERTIFICATE: 'none.pem' }, 'Failed to read root certificate file'],
  ...['secret', 'a=%zz', 'a b=secret', 'a=b%0Ac'].map((text): [Environment, string] => [
    { OTEL_EXPORTER_OTLP_HEADERS: text },
    'OTEL_EXPORTER_OTLP_HEADERS: entry 1 is ignored: use name=value,name=value',
  ]),
])('%j is ignored, with one line in the log', (environment, line) => {
  expect(by(environment)).toEqual({ destination: usual, lines: [line] })
})

test.each<[Environment, string]>([
  [{ OTEL_SDK_DISABLED: 'TRUE' }, 'OTEL_SDK_DISABLED is true'],
  [{ OTEL_TRACES_EXPORTER: 'None' }, 'OTEL_TRACES_EXPORTER is none'],
  [{ OTEL_TRACES_EXPORTER: 'zipkin' }, 'OTEL_TRACES_EXPORTER is zipkin'],
])('with %j no traces are sent', (environment, reason) => {
  expect(by(environment)).toEqual({
    destination: undefined,
    lines: [`trace export to ${url} is disabled: ${reason}`],
  })
})

test('otlp is a choice of its own, but everything can be switched off', () => {
  expect(by({ OTEL_TRACES_EXPORTER: 'none' }, 'http://jaeger:4318').destination).toEqual(usual)
  expect(by({ OTEL_SDK_DISABLED: 'true' }, 'http://jaeger:4318').destination).toBeUndefined()
})

test('without an endpoint, no variable is judged', () => {
  const environment = { OTEL_EXPORTER_OTLP_ENDPOINT: '', OTEL_EXPORTER_OTLP_PROTOCOL: 'grpc' }
  expect(by(environment)).toEqual({ destination: undefined, lines: [] })
})
