/** The kit for unit tests of actors: one event in, its effects out. */

export { MemoryStateFiles } from '../state-files/memory-files.ts'
export { startActor, TestActor, type TestActorOptions } from './test-actor.ts'
export {
  type Effects,
  TestOutbox,
  TestRows,
} from './test-outbox.ts'
