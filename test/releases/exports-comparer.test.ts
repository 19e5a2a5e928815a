/** Plants changes in the declarations of 0.3.0, whose paths and text are fixed, and compares them with the original. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { breakingChanges } from './exports/compare.ts'
import { type Declarations, declareRelease } from './exports/declarations.ts'
import { type Reading, readExports } from './exports/read-exports.ts'
import { plantIn, temporaryFolder, usageOf } from './exports/releases.fixture.ts'

const app = (name: string) => `cluster/src/app/${name}.d.ts`
const index = app('index')
const actors = app('actors/definition')
const sagas = app('sagas/definition')
const options = app('join-options')
const transaction = app('transactions/transaction')
const journal = app('sagas/journal')
const replicated = 'actors/src/objects/replicated.d.ts'
const defineActor = 'runtime/src/surface/define-actor.d.ts'

let declarations: Declarations
let released: Reading
const read = () =>
  readExports(declarations, usageOf('686c67cb'), ['synod', '@synod/runtime', '@synod/actors'])

beforeAll(async () => {
  declarations = await declareRelease('686c67cb', temporaryFolder())
  released = read()
  expect(released.errors).toEqual([])
})
afterAll(() => rmSync(declarations.folder, { recursive: true }))

const plant = (file: string, from: string | RegExp, to: string) => plantIn(declarations, file, from, to)
const changes = () => breakingChanges(released.exports, read().exports)

test.each([
  ['synod actor', '.alwaysStore was removed', actors, 'alwaysStore?:', 'storeAlways?:'],
  ['synod actor', '.deleteActor was removed', actors, 'deleteActor(): void;', ''],
  ['synod actor', '.timer(argument 2) no longer accepts', actors, 'due: TimerDue', 'due: number'],
  ['synod actor', '.owner is new and required', actors, 'readonly on: On;', '$& owner: string;'],
  ['synod saga', '.undo was removed', sagas, /\bundo\b/g, 'compensate'],
  ['synod saga', '.backoff.factor was removed', sagas, 'factor?:', 'multiplier?:'],
  ['synod saga', '.attempt became optional', sagas, 'attempt: number', 'attempt?: number'],
  ['synod join', '.deadlineMs was removed', options, 'deadlineMs?:', 'timeoutMs?:'],
  ['synod join', '.name became required', options, 'name?:', 'name:'],
  [
    'synod join',
    '.logger.debug is new and required',
    app('logger'),
    'interface Logger {',
    '$& debug(): void;',
  ],
  ['synod join', '.leave(argument 1) became required', app('join'), 'leave(options?', 'leave(options'],
  ['synod join', '.leave(argument 1) was removed', app('join'), 'options?: LeaveOptions', ''],
  ['synod join', '.ageMs can now be undefined', app('queries/read'), 'ageMs: number', '$& | undefined'],
  ['synod join', 'can no longer be "parked"', journal, /['"]parked['"]/g, "'paused'"],
  ['synod Undone', 'was removed', index, ', Undone', ''],
  ['synod Undone', 'is no longer a value', index, ', Undone', ', type Undone'],
  [
    'usage/f3f364cc.ts ref',
    '(result) changed from number to string',
    actors,
    'Collection ? number : T extends',
    'Collection ? string : T extends',
  ],
  ['usage/d7cd9f5c.ts run', '(result).reserve can now be null', sagas, 'Missing<Of[Name]>', '$& | null'],
  ['usage/d7cd9f5c.ts run', '.withinMs was removed', sagas, 'withinMs?:', 'timeoutMs?:'],
  ['@synod/runtime defineActor', '.durable was removed', defineActor, 'durable?:', 'stored?:'],
  ['@synod/actors replicated', '.preferred was removed', replicated, 'preferred?:', 'leader?:'],
])('reports %s: %s', (name, message, file, from, to) => {
  plant(file, from, to)
  expect(changes()).toMatchObject({ [name]: expect.stringContaining(message) })
})

test('reports a usage program that no longer compiles', () => {
  plant(actors, ': [args: Given] :', ': [args: Given, extra: number] :')
  expect(read().errors).toContainEqual(expect.stringContaining('Expected 2 arguments'))
})

test('an unresolved type is an error instead of `any`', () => {
  plant(options, 'data: string', "data: import('./missing.ts').Folder")
  expect(read).toThrow('cannot read the type of synod')
})

test('additions pass', () => {
  plant(index, /$/, 'export declare function added(): void;')
  plant(actors, 'readonly on: On;', '$& readonly owner?: string;')
  plant(actors, 'deleteActor(): void;', 'deleteActor(reason?: string): void; log(): void; nowMs: number;')
  plant(actors, 'version: number)', 'version: number, key: string)')
  plant(sagas, 'interface StepOptions {', '$& priority?: number;')
  plant(sagas, 'interface StepContext {', '$& step: string;')
  plant(sagas, 'Step | WaitStep', '$& | { child: string }')
  plant(options, 'data: string;', 'data: string | URL; zone?: string;')
  plant(transaction, 'interface Transaction {', '$& abort(): void;')
  plant(app('join'), 'backup(file: string)', 'backup(): Promise<Uint8Array>; $&')
  plant(app('sagas/status'), 'interface SagaStatus {', '$& worker: string;')
  plant(journal, 'type SagaState =', "$& 'paused' |")
  plant('actors/src/replicated/state-machine.d.ts', 'interface ApplyContext {', '$& added: number;')
  expect(changes()).toEqual({})
})

test('moving a declaration and renaming it behind an alias pass', () => {
  const text = readFileSync(join(declarations.folder, options), 'utf8')
  writeFileSync(join(declarations.folder, app('moved')), text.replaceAll('JoinOptions', 'MemberOptions'))
  plant(options, /.*/s, "export type { MemberOptions as JoinOptions } from './moved.ts'")
  expect(changes()).toEqual({})
})
