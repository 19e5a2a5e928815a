/** Preloaded with `--import`. It redirects an application's imports of the library and the client to the test build. */
import { flushCompileCache, registerHooks } from 'node:module'
import { pathToFileURL } from 'node:url'
import { builtProgram, sourceProgram } from './programs.ts'

const builtUrls: ReadonlyMap<string, string> = new Map(
  (['library', 'client'] as const).map(name => [
    pathToFileURL(sourceProgram(name)).href,
    pathToFileURL(builtProgram(name)).href,
  ]),
)

registerHooks({
  resolve(specifier, context, nextResolve) {
    const resolved = nextResolve(specifier, context)
    const url = builtUrls.get(resolved.url)
    return url === undefined ? resolved : { url }
  },
})

// Tests often kill the application, and Node.js would save its compile cache only at a normal exit.
setInterval(flushCompileCache, 2_000).unref()
