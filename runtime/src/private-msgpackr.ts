/**
 * An instance of msgpackr that only the codec uses. msgpackr registers extensions per module instance: in a shared one,
 * ours would change the application's data, and the application's would change our stored bytes.
 *
 * The build of the package `synod` replaces this file (cli/packages/private-modules.ts).
 */
import { addExtension, Packr, Unpackr } from 'msgpackr'

const imported = { addExtension, Packr, Unpackr }
export type Msgpackr = typeof imported

/** Without its native addon, msgpackr reads a long string with a decoder that would drop its leading byte order mark. */
class LosslessDecoder extends TextDecoder {
  constructor() {
    super('utf-8', { ignoreBOM: true })
  }
}

/** The CommonJS build is a single file, so evaluating it again gives new state. */
function loadUncached(): Msgpackr {
  const { createRequire } = process.getBuiltinModule('node:module')
  const filename = createRequire(import.meta.url).resolve('msgpackr')
  const source = process.getBuiltinModule('node:fs').readFileSync(filename, 'utf8')
  const evaluate = process
    .getBuiltinModule('node:vm')
    .compileFunction(source, ['exports', 'require', 'TextDecoder'], { filename })
  const exports = {} as Msgpackr
  evaluate(exports, createRequire(filename), LosslessDecoder)
  return exports
}

/** In a browser, the dashboard's bundle is the only user. */
export const msgpackr: Msgpackr =
  globalThis.process?.getBuiltinModule === undefined ? imported : loadUncached()
