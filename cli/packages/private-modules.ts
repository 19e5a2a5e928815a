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

/** All copies of zod share their configuration and registry through `globalThis`. The bundled one keeps its own. */
export const privateZod: Plugin = {
  name: 'private-zod',
  transform: (code, id) =>
    /[\\/]zod[\\/]/.test(id) && code.includes('__zod_global')
      ? `const zodState = {};\n${code.replace(/globalThis(?=\)?\.__zod_global)/g, 'zodState')}`
      : null,
}
