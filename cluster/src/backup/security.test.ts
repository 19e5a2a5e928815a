import { expect, test } from 'vitest'
import type { Begin } from './format.ts'
import { securityWarnings } from './security.ts'

const open = { tls: false, requireToken: false, accessToken: false, tokenNames: [] }
const secured = { tls: true, requireToken: true, accessToken: true, tokenNames: ['web'] }
const unknown = 'has no TLS, access.requireToken or named tokens'

test.each([
  [{ security: secured }, {}, ['plaintext', 'access.requireToken', 'access.tokenFile', '(web)']],
  [{ security: secured }, { tls: true, requireToken: true, token: 'a' }, ['(web)']],
  [{ security: secured }, { isApplication: true }, ['(web)']],
  [{ security: open }, {}, []],
  [{ security: open, sequence: 1 }, {}, [unknown]],
  [{ salvage: {} }, {}, [unknown]],
  [{}, {}, []],
])('[BU37] a restore of %j with %j warns of %j', (begin, config, warnings) => {
  expect(securityWarnings(begin as unknown as Begin, config)).toEqual(
    warnings.map(text => expect.stringContaining(text)),
  )
})
