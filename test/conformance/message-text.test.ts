/** Keeps decisions on the wording of messages out of the product. It recognizes a message by its name or by the pattern. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '../..')
const message = String.raw`(?:\b(?:message|detail|why|reason|problem|error|cause|lastClose|waitingFor)|[a-z](?:Message|Detail|Problem))\b`
const search = String.raw`\??\.(?:includes|startsWith|endsWith|indexOf|match|search)\(`
const decisions: readonly RegExp[] = [
  new RegExp(String.raw`(?<!codeOf\()${message}(?: \?\? '')?\)*(?:\.toLowerCase\(\))?${search}`),
  new RegExp(String.raw`\.(?:test|exec)\((?!codeOf)[\w.?(]*${message}(?: \?\? '')?\)`),
  new RegExp(String.raw`${search}['\x60][\w:]+ [a-z]+ [a-z]`),
  /\b(?:message|detail) [!=]== ['`][^'` ]+ /,
]

/** The number of permitted lines in a file, and the reason. */
const exceptions: Readonly<Record<string, readonly [lines: number, reason: string]>> = {
  'cluster/src/backup/encryption.ts': [1, 'the errors of age have no code'],
  'cli/src/lab/own-protocol.ts': [1, 'the errors of V8 have no code'],
  'cluster/src/launcher/exit-reason.ts': [1, 'V8 reports a full heap only as text'],
  'runtime/src/mesh/tls-errors.ts': [1, 'a failed write reports every OpenSSL error as EPROTO'],
  'runtime/src/state-files/worker-client.ts': [
    1,
    'a thread that cannot start reports the cause only as text',
  ],
}

function isDecision(line: string): boolean {
  return decisions.some(pattern => pattern.test(line))
}

test.each([
  "error.message.startsWith('insufficient storage: ')",
  "String(error).includes('full')",
  '/full/.test(response.detail)',
  '/full/.test(errorMessage(error))',
  "text.includes('the disk is full')",
  "error.message === 'disk full'",
])('%s is a decision on message text', line => {
  expect(isDecision(line)).toBe(true)
})

test('only upgrade folders and the listed exceptions decide on message text', () => {
  const files = globSync(
    '{{runtime,actors,cluster,library,cli}/src,dashboard/{server,shared,web}}/**/*.{ts,tsx}',
    {
      cwd: root,
    },
  ).filter(file => !/\.(test|fixture|contract)\.|\/upgrade\//.test(file))
  expect(files).toEqual(expect.arrayContaining(Object.keys(exceptions)))
  const violations = files.flatMap(file => {
    const source = readFileSync(join(root, file), 'utf8')
    const lines = isDecision(source) ? source.split('\n').filter(isDecision) : []
    return lines.length <= (exceptions[file]?.[0] ?? 0) ? [] : [{ file, lines }]
  })
  expect(violations, 'decide on a code, a class or a field').toEqual([])
})
