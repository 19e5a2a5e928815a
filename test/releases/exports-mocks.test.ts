/** Plants changes in the declarations of 0.5.0, and checks which of them are reported as breaking a wrapper or a mock. */
import { rmSync } from 'node:fs'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { brokenImplementations } from './exports/compare.ts'
import { type Declarations, declareRelease } from './exports/declarations.ts'
import { type Reading, readExports } from './exports/read-exports.ts'
import { plantIn, temporaryFolder, usageOf } from './exports/releases.fixture.ts'

let declarations: Declarations
let released: Reading

function read(): Reading {
  const modules = ['synod', 'synod/client', 'synod/browser', 'synod/react']
  const reading = readExports(declarations, usageOf('6908c58a'), modules)
  expect(reading.errors).toEqual([])
  return reading
}

beforeAll(async () => {
  declarations = await declareRelease('6908c58a', temporaryFolder())
  released = read()
})
afterAll(() => rmSync(declarations.folder, { recursive: true }))

function plant(module: string, from: string | RegExp, to: string): void {
  plantIn(declarations, `cluster/src/${module}.d.ts`, from, to)
}

function changes(): Record<string, string> {
  return brokenImplementations(released.exports, read().exports)
}

test.each([
  ['synod Application', 'app/application/application', 'App'],
  ['synod Joined', 'app/join/member', 'Joined'],
  ['synod Transaction', 'app/model/transaction', 'Transaction'],
  ['synod JobContext', 'app/model/jobs/definition', 'JobContext'],
  ['synod SagaControl', 'app/sagas/control', 'SagaControl'],
  ['synod QueueControl', 'app/jobs/queue-control', 'QueueControl'],
  ['synod RunHandle', 'app/jobs/handle', 'RunHandle'],
  ['synod SagaStatus', 'app/model/sagas/status', 'SagaStatus'],
  ['synod QueueStatus', 'app/queues/queue-store', 'QueueStatus'],
  ['synod Saga', 'app/model/sagas/definition', 'Saga'],
  ['synod/client Versioned', 'client/transaction', 'Versioned'],
  ['synod/browser QueryState', 'browser/types', 'QueryState'],
  ['synod/react useQuery', 'browser/types', 'QueryRef'],
  // It is not exported, and only the library creates it.
  ['synod SagaControl', 'app/sagas/control', 'SagaType'],
])('reports %s: a required member in %s %s', (name, module, declared) => {
  plant(module, new RegExp(`interface ${declared}\\b.*\\{$`, 'm'), '$& readonly added?: number;')
  expect(changes()).toEqual({})
  plant(module, 'added?:', 'added:')
  expect(changes()).toMatchObject({ [name]: expect.stringContaining('.added is new and required') })
})

test.each([
  ['synod CheckResult', '.problems.type is new', 'app/sagas/control', 'message: string;', '$& type: string;'],
  ['synod SagaStatus', '.startedAt became required', 'app/model/sagas/status', 'startedAt?:', 'startedAt:'],
  [
    'synod RunHandle',
    '.status(result) no longer accepts',
    'app/jobs/handle',
    'SagaStatus | undefined',
    'SagaStatus',
  ],
  [
    'synod QueueControl',
    '.list has a new overload',
    'app/jobs/queue-control',
    'list():',
    'list(name: string): Promise<QueueStatus>; $&',
  ],
  [
    'synod Application',
    '.once(argument 2)',
    'app/application/application',
    /(once<.*tx: Transaction)/,
    '$1 & { abort(): void }',
  ],
])('reports %s: %s', (name, message, module, from, to) => {
  plant(module, from, to)
  expect(changes()).toMatchObject({ [name]: expect.stringContaining(message) })
})

test('subtypes, wider parameters of methods and new variants pass', () => {
  plant('app/model/jobs/definition', 'context: JobContext', 'context: LargerContext')
  plant(
    'app/model/jobs/definition',
    /$/,
    'export interface LargerContext extends JobContext { runId: string }',
  )
  plant('app/join/join', 'Promise<Joined>', 'Promise<Joined & { runs: object }>')
  plant('app/jobs/queue-control', 'pause(queue: Queue | string', '$& | string[], reason?: string')
  plant('app/model/sagas/journal', 'type SagaState =', "$& 'delayed' |")
  expect(changes()).toEqual({})
})

test('a declaration can grow if its export keeps the released members', () => {
  plant('app/join/member', 'interface Joined extends App {', '$& readonly runs: object;')
  plant('app/index', 'Joined, LeaveOptions', 'LeaveOptions')
  plant('app/index', /$/, "export type Joined = Omit<import('./join/member.ts').Joined, 'runs'>")
  expect(changes()).toEqual({})
})
