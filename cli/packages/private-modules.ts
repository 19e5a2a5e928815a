/** Build plugins for dependencies with process-wide state, which Synod must not share with an application. */
import type { Plugin } from 'rolldown'

const loader = /[\\/]private-msgpackr\.ts$/

/**
 * msgpackr defines the stored bytes, so only the tested copy may run. A bundled copy also stays private when the application is
 * bundled. Its native addon comes straight from the platform's package, because `msgpackr-extract`, which only selects that
 * file, has an install script on which `pnpm add` fails.
 */
const bundledLoader = `
import { existsSync } from 'node:fs'
import { createRequire } from 'node:module'
import { addExtension, Packr } from '../node_modules/msgpackr/pack.js'
import { setExtractor, Unpackr } from '../node_modules/msgpackr/unpack.js'
if (process.env.MSGPACKR_NATIVE_ACCELERATION_DISABLED?.toLowerCase() !== 'true') {
  try {
    const { platform, arch } = process
    const libc = platform === 'win32' ? '' : existsSync('/etc/alpine-release') ? '.musl' : '.glibc'
    const addon = ['@msgpackr-extract/msgpackr-extract', platform, arch].join('-') + '/node.napi' + libc + '.node'
    const from = file => createRequire(file)
    setExtractor(from(import.meta.url)(addon).extractStrings)
  } catch {
    // The addon is optional: without it, strings are decoded in JavaScript.
  }
}
export const msgpackr = { addExtension, Packr, Unpackr }`

export const bundledMsgpackr: Plugin = {
  name: 'bundled-msgpackr',
  load: id => (loader.test(id) ? bundledLoader : null),
  // Without the addon, msgpackr reads a long string with a decoder that would drop its leading byte order mark.
  transform: (code, id) =>
    /[\\/]msgpackr[\\/]unpack\.js$/.test(id)
      ? code.replace('new TextDecoder()', "new TextDecoder('utf-8', { ignoreBOM: true })")
      : null,
}

/** All copies of Zod share their configuration and registry through these globals. The S3 client creates that of AWS Lambda. */
const sharedGlobals = /globalThis(?=\)?\.(__zod_global|awslambda\b))/g

/** A bundled module keeps its own state in place of those globals. */
export const privateGlobals: Plugin = {
  name: 'private-globals',
  transform(code, id) {
    const changed = /[\\/]node_modules[\\/]/.test(id) ? code.replace(sharedGlobals, 'privateGlobals') : code
    return changed === code ? null : `const privateGlobals = {};\n${changed}`
  },
}
