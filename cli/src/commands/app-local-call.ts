/** `synod app call --module`: runs a method in this process, as a client of the application. It loads the whole library. */

import { IndefiniteError } from '@synod/cluster/client/errors.ts'
import { HttpProblem } from '@synod/cluster/node/gateway/problem.ts'
import type { CallPhase, CallResult, MethodCall } from '@synod/cluster/node/routes/actor-messages.ts'
import { exitCode, Failure } from '@synod/cluster/process/failure.ts'
import { callMethod } from '@synod/library/data/inspection/call.ts'
import { errorMessage } from '@synod/runtime/errors'
import { type callActor, reportCall } from '../admin-client/actors.ts'
import type { FoundCluster } from '../admin-client/find-cluster.ts'
import { outcomeUnknownExitCode } from '../admin-client/sagas.ts'
import { printError } from '../program/output.ts'
import { type ActorModule, loadActorModule } from './actor-module.ts'
import { connectCommand } from './app-client.ts'

/** Loads the module, and returns a function that replaces `callActor`. */
export async function callerFor(file: string, type: string): Promise<typeof callActor> {
  const definitions = await loadActorModule(file, type)
  return (found, call, idempotencyKey) =>
    audited(found, call, idempotencyKey, () => run(found, definitions, call, idempotencyKey))
}

/** Runs a change in this process, and reports its start and its outcome to the audit log of a member. */
export async function audited(
  found: FoundCluster,
  call: MethodCall,
  idempotencyKey: string,
  change: () => Promise<CallResult>,
): Promise<CallResult> {
  // A lost report must not hide the outcome from the operator.
  const reportOutcome = (phase: CallPhase): Promise<void> =>
    reportCall(found, call, idempotencyKey, phase).catch((error: unknown) =>
      printError(
        `warning: the audit log has the call, but not its outcome (the report failed: ${errorMessage(error)})`,
      ),
    )
  await reportCall(found, call, idempotencyKey, 'started')
  const result = await change().catch(async (error: unknown) => {
    const code = exitCodeOf(error)
    await reportOutcome(code === outcomeUnknownExitCode ? 'unknown' : 'failed')
    throw new Failure(errorMessage(error), code)
  })
  await reportOutcome(result.isReplay ? 'replayed' : 'committed')
  return result
}

async function run(
  found: FoundCluster,
  { actor, sagas }: ActorModule,
  call: MethodCall,
  idempotencyKey: string,
): Promise<CallResult> {
  const app = await connectCommand(found, { actors: [actor], runs: sagas })
  try {
    return await callMethod(app, actor, call, idempotencyKey)
  } finally {
    await app.close()
  }
}

function exitCodeOf(error: unknown): number {
  const type = error instanceof HttpProblem ? error.type : undefined
  if (type === 'outcome-unknown' || error instanceof IndefiniteError) return outcomeUnknownExitCode
  return type === 'bad-request' ? exitCode.usage : exitCode.failed
}
