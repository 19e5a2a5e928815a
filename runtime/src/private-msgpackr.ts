/**
 * An instance of msgpackr that only the codec uses. msgpackr registers extensions per module instance: in a shared one,
 * ours would change the application's data, and the application's would change our stored bytes.
 *
 * The build of the package `synod` replaces this file (cluster/packages/private-modules.ts).
 */
import { addExtension, Packr, Unpackr } from 'msgpackr'

const imported = { addExtension, Packr, Unpackr }
export type Msgpackr = typeof imported

/** The CommonJS build is a single file, so evaluating it again gives new state. */
function loadUncached(): Msgpackr {
  const require = process.getBuiltinModule('node:module').createRequire(import.meta.url)
  const file = require.resolve('msgpackr')
  const shared = require.cache[file]
  delete require.cache[file]
  try {
    return require(file) as Msgpackr
  } finally {
    if (shared === undefined) delete require.cache[file]
    else require.cache[file] = shared
  }
}

/** Passes the instance to `use`. The package first tries an installed copy, and keeps it unless `_check` then throws. */
export function loadMsgpackr(use: (msgpackr: Msgpackr) => void, _check: () => void): void {
  // In a browser, the dashboard's bundle is the only user.
  use(globalThis.process?.getBuiltinModule === undefined ? imported : loadUncached())
}
