/** `synod new-app`: creates an application from a template. */
import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  copyFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  renameSync,
  writeFileSync,
} from 'node:fs'
import { join, resolve } from 'node:path'
import { isInstalled, quoted } from '@synod/cluster/config/command.ts'
import { tryWritableFolder } from '@synod/cluster/process/failure.ts'
import { isSystemEntry } from '@synod/runtime/private-files'
import { Option } from 'commander'
import { type CommandDefinition, usageError } from '../program/command.ts'
import { print } from '../program/output.ts'
import { pack, packageRoot } from '../program/pack.ts'

const examples = join(packageRoot, 'library/examples')
const common = ['package.json', 'pnpm-workspace.yaml', 'tsconfig.json', 'Dockerfile', '.dockerignore']
/** Folder → its files and subfolders. They replace common files of the same name. */
const files: Readonly<Record<string, readonly string[]>> = {
  'new-app': ['README.md', 'server.test.ts', 'server.ts'],
  agent: ['README.md', 'agent.test.ts', 'agent.ts', 'api.ts', 'ask.ts', 'mocks.ts', 'server.ts'],
  auction: [
    'Dockerfile',
    'README.md',
    'actors.ts',
    'api.ts',
    'auction.test.ts',
    'auth.ts',
    'faults.e2e.ts',
    'mock-payments.ts',
    'nginx.conf',
    'playwright.config.ts',
    'server.ts',
    'tsconfig.json',
    'vite.config.ts',
    'web',
  ],
  billing: [
    'README.md',
    'actors.ts',
    'billing.test.ts',
    'billing.ts',
    'provider.ts',
    'routes.ts',
    'server.ts',
    'worker.ts',
  ],
  chat: [
    'Dockerfile',
    'README.md',
    'actors.ts',
    'api.ts',
    'auth.ts',
    'chat.test.ts',
    'faults.e2e.ts',
    'file-routes.ts',
    'playwright.config.ts',
    'server.ts',
    'tsconfig.json',
    'vite.config.ts',
    'web',
  ],
  conduit: [
    'README.md',
    'auth.ts',
    'data.test.ts',
    'data.ts',
    'errors.ts',
    'routes.test.ts',
    'routes.ts',
    'schemas.ts',
    'server.ts',
  ],
  delivery: [
    'README.md',
    'actors.ts',
    'delivery.test.ts',
    'nginx.conf',
    'page.html',
    'payments.ts',
    'routes.ts',
    'server.ts',
  ],
}

/** Builds the package `synod` from the sources of a clone. */
const build = join(packageRoot, 'cli/packages/build.ts')

export const newApp: CommandDefinition = {
  examples: ['new-app my-app', 'new-app my-app --example delivery'],
  define(command) {
    command
      .argument('<folder>', 'a new or empty folder')
      .addOption(
        new Option(
          '--example <name>',
          'use a larger template: an agent with a mock model, a live auction in React, multi-tenant billing, a chat in React, a blogging API, or food delivery',
        ).choices(['agent', 'auction', 'billing', 'chat', 'conduit', 'delivery']),
      )
      .action((folder: string, { example = 'new-app' }: { readonly example?: string }) => {
        write(resolve(folder), example)
        const what = example === 'new-app' ? 'a server with one actor' : `the ${example} example`
        const steps = [`cd ${quoted(folder)}`, 'npm install', 'npm start']
        print([`Created ${what} in ${folder}. To run it:`, ...steps.map(step => `  ${step}`)].join('\n'))
        print('To restart it after each edit, use npm run dev instead of npm start.')
        print('Then open its dashboard from a second terminal:\n  npm run dashboard')
        print('Or run it in three processes, with a dashboard that injects faults:\n  npm run cluster')
      })
  },
}

function write(folder: string, example: string): void {
  const why = tryWritableFolder(folder, 0o777)
  if (why !== undefined)
    throw usageError(`cannot create a project in ${folder}: ${why}; choose another folder`)
  if (!readdirSync(folder).every(name => name === '.git' || isSystemEntry(name))) {
    throw usageError(`${folder} is not empty: name a new folder`)
  }
  renameSync(isInstalled ? pack(packageRoot, folder) : buildIn(folder), join(folder, 'synod.tgz'))
  for (const file of common) copyFileSync(join(examples, 'new-app', file), join(folder, file))
  for (const file of files[example] ?? [])
    cpSync(join(examples, example, file), join(folder, file), { recursive: true })
  if (example !== 'new-app') extendManifest(join(folder, 'package.json'), example)
  addIgnoreRules(join(folder, '.gitignore'))
}

/** The template's name has no dot, because npm omits `.gitignore` from packages. The user's own rules are kept. */
function addIgnoreRules(file: string): void {
  const rules = readFileSync(join(examples, 'new-app', 'gitignore'), 'utf8')
  appendFileSync(file, existsSync(file) ? `\n${rules}` : rules)
}

/** The simulation tests of the larger templates use Vitest. All of their seeds would take several minutes. */
function extendManifest(file: string, example: string): void {
  const manifest = JSON.parse(readFileSync(file, 'utf8'))
  manifest.scripts.test = 'SEEDS=3 vitest run'
  manifest.scripts['test:all'] = 'vitest run'
  manifest.devDependencies.vitest = '5.1.1'
  if (example !== 'delivery') manifest.dependencies.zod = '4.6.7'
  const hasPage = example === 'auction' || example === 'chat'
  if (hasPage || example === 'conduit')
    Object.assign(manifest.dependencies, { '@hono/node-server': '2.1.8', hono: '4.13.19' })
  if (hasPage) {
    manifest.scripts.build = 'vite build'
    manifest.scripts.precluster = 'vite build'
    manifest.scripts['test:faults'] = 'vite build && playwright test'
    manifest.dependencies['better-auth'] = '1.7.30'
    Object.assign(manifest.devDependencies, {
      '@playwright/test': '1.66.1',
      '@types/react': '19.3.4',
      '@types/react-dom': '19.3.0',
      '@vitejs/plugin-react': '6.4.0',
      react: '19.3.1',
      'react-dom': '19.3.1',
      vite: '8.4.5',
    })
  }
  writeFileSync(file, `${JSON.stringify(manifest, null, 2)}\n`)
}

function buildIn(folder: string): string {
  print('Building the synod package…')
  return execFileSync(process.execPath, [build, folder], { encoding: 'utf8' }).trim()
}
