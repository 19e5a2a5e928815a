/** An application's way to its actors through several processes: each call goes through one that is up. */

import type { Random } from '@synod/runtime/simulation'
import type { App, Application } from '../../application/application.ts'
import { forwardedMethods } from '../../application/forwarding.ts'
import type { Methods, Ref } from '../../data/model/actors/definition.ts'
import { refTo } from '../../data/model/actors/ref.ts'
import type { Replica } from '../../data/replica/replicas.ts'
import type { LiveHost } from '../../live/serve.ts'
import { runHandle } from '../../runs/jobs/handle.ts'
import type { RunInput, Saga, Steps } from '../../runs/journal/definition.ts'
import type { Process } from './process.ts'
import type { Program } from './program.ts'
import { hasStoredOutcome } from './queued-work.ts'

export type AnyProcess = App & LiveHost

export function anyProcess(
  processes: readonly Pick<Process, 'application' | 'isUp'>[],
  program: Pick<Program, 'calling' | 'watching' | 'sleep'>,
  random: Random,
  replicas: readonly Replica[],
  losesMessage: () => boolean,
): AnyProcess {
  /** The number of unsettled calls of `run` and `result` in each application. */
  const unsettled = new Map<Application, number>()

  function pick(): Pick<Process, 'application' | 'isUp'> {
    const up = processes.filter(({ isUp }) => isUp)
    return random.pick(up.length > 0 ? up : processes)
  }

  /** Time may be skipped during the wait for a run, but not during the request before it or the response after it (AP44). */
  function awaitOutcome<T>(
    definition: { readonly type: string },
    key: string,
    request: (app: Application) => Promise<T>,
  ): Promise<T> {
    const { application } = pick()
    const { outcomes } = application.wiring.engine
    const outcome = request(application)
    const awaited = (): number => unsettled.get(application) ?? 0
    const end = (): void => void unsettled.set(application, awaited() - 1)
    unsettled.set(application, awaited() + 1)
    outcome.then(end, end)
    return program.watching(
      outcome,
      () => awaited() > outcomes.waiterCount || hasStoredOutcome(replicas, definition.type, key),
    )
  }

  const methods = forwardedMethods(call => program.calling(call(pick().application)))
  /** It is bound to no process, so it outlasts a crash of the one that started its run. */
  const handle: App['handle'] = (definition, key) =>
    runHandle({ type: definition.type, key }, methods.sagas, () =>
      awaitOutcome(definition, key, app => app.handle(definition, key).result()),
    )
  return {
    ...methods,
    files: {
      ...methods.files,
      // The body reads from the cluster, so no time may be skipped while it does.
      async respond(...args) {
        const response = await methods.files.respond(...args)
        const reader = response.body?.getReader()
        if (reader === undefined) return response
        const pull = async (controller: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
          const { done, value } = await program.calling(reader.read())
          return done ? controller.close() : controller.enqueue(value)
        }
        return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }), response)
      },
    },
    handle,
    start: async (type, ...input) => handle(type, (await methods.start(type, ...input)).key),
    startMany: async (type, ...rest) =>
      (await methods.startMany(type, ...rest)).map(({ key }) => handle(type, key)),
    run: <Of extends Steps>(saga: Saga<Of>, key: string, ...input: RunInput<Of>) =>
      awaitOutcome(saga, key, app => app.run(saga, key, ...input)),
    get(actor, key) {
      const refs = processes.map(({ application }) => application.get(actor, key))
      return refTo(actor, ({ name, args }) => {
        const ref = refs[processes.indexOf(pick())] as Ref<Methods>
        return program.calling((ref[name] as (args: unknown) => Promise<unknown>)(args))
      })
    },
    stream(...args) {
      const values = pick().application.stream<never>(...args)
      const { next } = values
      return Object.assign(values, { next: () => program.watching(next.call(values)) })
    },
    watch(actor, prefix, options) {
      const { application } = pick()
      const { subscriptions } = application.wiring
      const isBusy = (): boolean => subscriptions.isReading
      const updates = application.watch(actor, prefix, options)
      const { next } = updates
      return Object.assign(updates, { next: () => program.watching(next.call(updates), isBusy) })
    },
    liveLink() {
      const carry = async (): Promise<boolean> => {
        await program.sleep(1)
        return !losesMessage()
      }
      return { application: pick().application, link: { carry } }
    },
    keepAwake: isBusy => void program.watching(new Promise(() => undefined), isBusy),
  }
}
