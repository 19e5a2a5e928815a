/** A build plugin that embeds the storage workers as strings, so that they need no file beside a bundle. */
import { dirname, join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { type Plugin, rolldown } from 'rolldown'
import { bundledMsgpackr } from './private-modules.ts'

/** The application's copy of SQLite, which the thread could not resolve by its name. */
const requireSqlite = `name => require(name === 'better-sqlite3' ? require('node:worker_threads').workerData.sqlitePath : name)`

export const embeddedWorker: Plugin = {
  name: 'embedded-worker',
  async load(id: string): Promise<string | null> {
    if (!/[\\/]storage[\\/]worker-source\.ts$/.test(id)) return null
    const { workerEntries } = (await import(pathToFileURL(id).href)) as {
      workerEntries: Record<string, string>
    }
    const sources: Record<string, string> = {}
    for (const [name, entry] of Object.entries(workerEntries))
      sources[name] = await compile(dirname(id), entry)
    return `const sources = ${JSON.stringify(sources)}\nexport const workerSource = name => sources[name]`
  },
}

async function compile(cwd: string, entry: string): Promise<string> {
  const bundle = await rolldown({
    input: join(cwd, entry),
    cwd,
    platform: 'node',
    external: ['better-sqlite3'],
    transform: {
      target: 'es2023',
      define: { 'process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED': "'true'" },
    },
    plugins: [bundledMsgpackr],
  })
  const { output } = await bundle.generate({ format: 'cjs', comments: false })
  await bundle.close()
  // A function scope keeps the script strict, and its names out of the global scope.
  return `(require => {${output[0].code}\n})(${requireSqlite})`
}
