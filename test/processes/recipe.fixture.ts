/** Temporary projects with the installed package and the files of a page of the manual. */
import { execFile } from 'node:child_process'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { root } from './cluster.fixture.ts'

/** Without the settings of this test runner. */
export const projectEnv: NodeJS.ProcessEnv = {
  ...process.env,
  NODE_ENV: undefined,
  NODE_PATH: '',
  NEXT_TELEMETRY_DISABLED: '1',
}

/** Resolves to both outputs of the command. */
export async function runIn(cwd: string, program: string, ...args: readonly string[]): Promise<string> {
  const { stdout, stderr } = await promisify(execFile)(program, args, { cwd, env: projectEnv }).catch(
    cause => {
      throw new Error(`${cause.message}${cause.stdout}`, { cause })
    },
  )
  return stderr + stdout
}

export async function installProject(folder: string, packages: readonly string[]): Promise<void> {
  const output = await runIn(root, process.execPath, 'cli/packages/build.ts', folder)
  const tarball = output.trim().split('\n').at(-1) ?? ''
  writeFiles(folder, { 'package.json': '{ "type": "module" }' })
  await runIn(folder, 'npm', 'install', '--prefer-offline', '--no-audit', '--no-fund', tarball, ...packages)
}

/** The code blocks of a page, by the file name in their first line. Calls get the deadline of a test. */
export function filesOf(page: string): Record<string, string> {
  const markdown = readFileSync(join(root, 'docs', page), 'utf8').replaceAll(
    'join({',
    '$& deadlineMs: 60_000,',
  )
  const blocks = markdown.matchAll(/```js\n\/\/ (\S+)\n(.*?)```/gs)
  return Object.fromEntries(Array.from(blocks, ([, name, text]) => [name, text]))
}

export function writeFiles(folder: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
  }
}
