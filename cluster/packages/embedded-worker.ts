/** A build plugin that embeds the storage worker as a string, so that it needs no file beside a bundle. */
import { dirname, join } from 'node:path'
import { type Plugin, rolldown } from 'rolldown'

export const embeddedWorker: Plugin = {
  name: 'embedded-worker',
  async load(id: string): Promise<string | null> {
    if (!/[\\/]state[\\/]worker-source\.ts$/.test(id)) return null
    const input = join(dirname(id), 'worker.ts')
    const bundle = await rolldown({
      input,
      cwd: dirname(id),
      platform: 'node',
      transform: { target: 'es2023' },
    })
    const { output } = await bundle.generate({ format: 'cjs' })
    await bundle.close()
    // A function scope keeps the script strict, and its names out of the global scope.
    return `export const workerSource = () => ${JSON.stringify(`(() => {${output[0].code}\n})()`)}`
  },
}
