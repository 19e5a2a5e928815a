/** The API for application developers. */

export {
  type ActorDefinition,
  type Behaviour,
  type Context,
  defineActor,
  type Handler,
  type HandlerContext,
  type Handlers,
  type TimerHandler,
} from './compat/define-actor.ts'
export { type ActorRef, AskError, type TellRef } from './compat/ref.ts'
export { openSystem, type System, type SystemOptions } from './compat/system.ts'
export * from './protocol.ts'
