/** Build plugins for dependencies with process-wide state, which Synod must not share with an application. */
import type { Plugin } from 'rolldown'

const loader = /[\\/]private-msgpackr\.ts$/

/** A bundled copy stays private when the application is bundled, too. The installed one supplies the native addon. */
const bundledLoader = `
import { createRequire } from 'node:module'
import { addExtension, Packr } from '../node_modules/msgpackr/pack.js'
import { setExtractor, Unpackr } from '../node_modules/msgpackr/unpack.js'
if (process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED?.toLowerCase() !== 'true') {
  try {
    const from = file => createRequire(file)
    setExtractor(from(from(import.meta.url).resolve('msgpackr'))('msgpackr-extract').extractStrings)
  } catch {
    // The addon is optional: without it, strings are decoded in JavaScript.
  }
}
export const msgpackr = { addExtension, Packr, Unpackr }`

export const bundledMsgpackr: Plugin = {
  name: 'bundled-msgpackr',
  load: id => (loader.test(id) ? bundledLoader : null),
}

/** All copies of zod share their configuration and registry through `globalThis`. The bundled one keeps its own. */
export const privateZod: Plugin = {
  name: 'private-zod',
  transform: (code, id) =>
    /[\\/]zod[\\/]/.test(id) && code.includes('__zod_global')
      ? `const zodState = {};\n${code.replace(/globalThis(?=\)?\.__zod_global)/g, 'zodState')}`
      : null,
}
