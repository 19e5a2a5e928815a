/**
 * Builds what npm packs when somebody installs the project from git. `pnpm install` in a clone runs this, too, and has
 * nothing to build: only when it packs a folder, npm says so in `npm_package_resolved`. JavaScript, for every Node.
 */
import { execSync } from 'node:child_process'
import { readFileSync } from 'node:fs'

if (process.env.npm_package_resolved) {
  // npm has installed only the dependencies of the package. The installation of the rest runs this file again.
  const env = { ...process.env, npm_package_resolved: '' }
  const { pnpm } = JSON.parse(readFileSync('test/package.json', 'utf8')).devDependencies
  for (const step of ['install --frozen-lockfile', 'build:packages'])
    execSync(`npx -y pnpm@${pnpm} ${step}`, { stdio: ['ignore', 'inherit', 'inherit'], env })
}
