import { expect, test } from 'vitest'
import { cliReference } from './reference.fixture.ts'

test('the command-line reference is current (regenerate it with --update)', async () => {
  await expect(await cliReference()).toMatchFileSnapshot('../../../docs/reference/cli.md')
})
