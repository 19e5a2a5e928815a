/** OpenTelemetry for a member in a browser test, where the fixtures that need Vitest cannot load. */
import { context, trace } from '@opentelemetry/api'
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks'
import { TracerProvider } from '@opentelemetry/sdk-trace'

export async function withTracer(run: () => Promise<unknown>): Promise<void> {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable())
  trace.setGlobalTracerProvider(new TracerProvider())
  try {
    await run()
  } finally {
    trace.disable()
    context.disable()
  }
}
