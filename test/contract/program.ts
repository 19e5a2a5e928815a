/** Builds `host.ts` with patches, and starts it from its sources or as a minified bundle. */
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { compile, root } from '../../cli/packages/compile.ts'
import { ownPackage } from '../../cli/packages/manifest.ts'
import { bundledMsgpackr, privateGlobals } from '../../cli/packages/private-modules.ts'
import { lateOptimizationFlags } from '../build/programs.ts'
import { type Handlers, openChannel, type Request } from './channel.ts'
import { applyPatches, type Patch } from './patches.ts'

export interface Host {
  readonly request: Request
  /** The end of its standard error. */
  output(): string
  kill(): Promise<void>
}

export interface Program {
  start(form: 'sources' | 'bundle', handlers?: Handlers): Host
  remove(): void
}

const entry = join(import.meta.dirname, 'host.ts')
const preload = new URL('preload.ts', import.meta.url)
const maxOutputLength = 4_000

export async function buildProgram(patches: readonly Patch[]): Promise<Program> {
  const folder = mkdtempSync(join(tmpdir(), 'synod-contract-bundle-'))
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'))
  const chunks = await compile({
    input: entry,
    dir: folder,
    entryFileNames: '[name].mjs',
    chunkFileNames: '[name].mjs',
    minify: true,
    external: /^(better-sqlite3|msgpackr)(\/|$)/,
    define: ownPackage,
    plugins: [
      { name: 'patches', transform: (source, path) => applyPatches(patches, path, source) },
      bundledMsgpackr,
      privateGlobals,
    ],
  })
  const bundled = new Set(chunks.flatMap(({ moduleIds }) => moduleIds))
  for (const { file } of patches) assert(bundled.has(join(root, file)), `${file} is patched, but not used`)
  return {
    start: (form, handlers = {}) =>
      form === 'bundle'
        ? startHost(join(folder, 'host.mjs'), handlers)
        : startHost(entry, handlers, [`--import=${preload}`], {
            SYNOD_TEST_PATCHES: JSON.stringify(patches),
          }),
    remove: () => rmSync(folder, { recursive: true }),
  }
}

function startHost(
  file: string,
  handlers: Handlers,
  execArgv: string[] = [],
  env: NodeJS.ProcessEnv = {},
): Host {
  const child = fork(file, {
    execArgv: [...execArgv, ...lateOptimizationFlags],
    env: { ...process.env, ...env },
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
  })
  const closed = once(child, 'close')
  let output = ''
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    output = (output + text).slice(-maxOutputLength)
  })
  return {
    request: openChannel(child, handlers),
    output: () => output,
    async kill(): Promise<void> {
      child.kill('SIGKILL')
      await closed
    },
  }
}
