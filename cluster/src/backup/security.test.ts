import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { expect, onTestFinished, test } from 'vitest'
import type { Begin } from './format.ts'
import {
  listedTokens,
  salvagedTokens,
  savedTokens,
  securityWarnings,
  withoutRevoked,
  withTokensOf,
} from './security.ts'

const open = { tls: false, requireToken: false, accessToken: false, tokenNames: [] }
const secured = { tls: true, requireToken: true, accessToken: true, tokenNames: ['web'] }
const unknown = 'has no TLS, access.requireToken or named tokens'

test.each([
  [{ security: secured }, {}, ['plaintext', 'access.requireToken', 'access.tokenFile', '(web)']],
  [{ security: secured }, { tls: true, token: 'a' }, ['(web)']],
  [{ security: secured }, { isApplication: true }, ['(web)']],
  [{ security: open }, {}, []],
  [{ security: open, sequence: 1 }, {}, [unknown]],
  [{ salvage: {} }, {}, [unknown]],
  [{}, {}, []],
  [{ security: open, tokens: { tokens: [{ name: 'new' }] } }, {}, ['restored disabled (new)']],
  [{ security: secured, sequence: 1, tokens: { tokens: [] } }, { isApplication: true }, []],
])('[BU37] a restore of %j with %j warns of %j', (begin, config, warnings) => {
  expect(securityWarnings(begin as unknown as Begin, config)).toEqual(
    warnings.map(text => expect.stringContaining(text)),
  )
})

test('[TK8] backups and salvages keep disabled tokens, and omit signing keys and outdated copies', () => {
  const web = {
    name: 'web',
    role: 'viewer',
    read: [],
    write: [],
    hash: 'a',
    createdMs: 1,
    expiresMs: 2,
  } as const
  const old = { ...web, name: 'old' }
  const table = { version: 7, tokens: [{ ...web, signingKey: 'secret' }], disabled: [old] }
  const tokens = { version: 7, tokens: [web, old] }
  expect(savedTokens(table)).toEqual(tokens)
  expect(withTokensOf({ tokens } as never, { tokens: { version: 6, tokens: [] } } as never)).toEqual({
    tokens,
  })

  const folder = mkdtempSync(`${tmpdir()}/synod-tokens-`)
  onTestFinished(() => rmSync(folder, { recursive: true }))
  writeFileSync(`${folder}/tokens.json`, JSON.stringify({ table }))
  expect(salvagedTokens(folder, undefined)).toEqual({ tokens })
  expect(salvagedTokens(folder, { id: 'another' })).toEqual({})
  writeFileSync(`${folder}/tokens.json`, '{"table":')
  expect(salvagedTokens(folder, undefined)).toEqual({})
})

test.each([
  { listed: 6, isComplete: false, names: ['kept', 'disabled'] },
  { listed: 4, isComplete: false, names: ['kept', 'revoked', 'disabled', 'revoked while disabled'] },
  { listed: undefined, isComplete: true, names: ['kept', 'revoked', 'disabled', 'revoked while disabled'] },
  { listed: undefined, isComplete: false, names: undefined },
])(
  '[TK16] version 5 of the tokens and a head with version $listed (complete: $isComplete) keep $names',
  given => {
    const tokens = ['kept', 'revoked', 'disabled', 'revoked while disabled'].map(name => ({
      name,
      hash: name,
      createdMs: 1,
    }))
    const listed =
      given.listed &&
      listedTokens({ version: given.listed, tokens: [tokens[0]], disabled: [tokens[2]] } as never)
    const saved = { tokens: { version: 5, tokens, enabled: ['kept', 'revoked'] } }
    const kept = withoutRevoked(saved as never, { tokens: listed, isComplete: given.isComplete } as never)
    expect(kept?.tokens?.tokens.map(({ name }) => name)).toEqual(given.names)
  },
)
