import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { temporaryFolder } from '@synod/cluster/config/tls.fixture.ts'
import { afterEach, expect, test, vi } from 'vitest'
import { optionsFromEnvironment } from './environment-options.ts'

afterEach(() => void vi.unstubAllEnvs())

test('[AP140] empty variables override no option', () => {
  vi.stubEnv('SYNOD_OPTIONS', '').stubEnv('SYNOD_SECRET_FILE', '')
  expect(optionsFromEnvironment()).toStrictEqual({})
})

test('[AP140] secrets are read without a byte order mark or line ending', () => {
  const file = join(temporaryFolder(), 'secret')
  const secret = 'at least sixteen characters'
  writeFileSync(file, `\uFEFF${secret}\r\n`)
  vi.stubEnv('SYNOD_OPTIONS', '{"name":"n2"}')
  vi.stubEnv('SYNOD_SECRET_FILE', file).stubEnv('SYNOD_ACCEPTED_SECRET_FILE', file)
  expect(optionsFromEnvironment()).toEqual({ name: 'n2', secret, acceptedSecret: secret })
})

test.for([
  ['SYNOD_OPTIONS', '{"secret":hunter2}', /^SYNOD_OPTIONS is not valid JSON(?!.*hunter2)/],
  ['SYNOD_OPTIONS', '[]', /must be a JSON object/],
  ['SYNOD_SECRET_FILE', 'no-such-file', /^SYNOD_SECRET_FILE cannot be read: .*no-such-file/],
] as const)('[AP140] %s=%s is rejected', ([variable, value, message]) => {
  vi.stubEnv(variable, value)
  expect(optionsFromEnvironment).toThrow(message)
})
