/** Collects the licence texts of the third-party code and fonts in a bundle, which must be distributed with it. */
import { globSync, readFileSync, realpathSync } from 'node:fs'
import { join } from 'node:path'
import type { Plugin } from 'vite'

const dashboard = join(import.meta.dirname, '..', '..')
const installed = (name: string): string => realpathSync(join(dashboard, 'node_modules', name))

/** The licence and notice texts of the packages that contain these files. Throws if a package has none. */
export function licencesOf(files: readonly string[]): string {
  // The bundler adds its own helper functions to every bundle.
  const bundler = realpathSync(join(installed('vite'), '..', 'rolldown'))
  const folders = [...files, bundler].map(
    file => /^\0?(.*\/node_modules\/(@[^/]+\/)?[^/]+)/.exec(file.replaceAll('\\', '/'))?.[1],
  )
  const texts = [...new Set(folders)].filter(folder => folder !== undefined).map(licenceIn)
  return `${[...new Set(texts)].sort().join('\n\n')}\n`
}

function licenceIn(folder: string): string {
  const { name, version } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  const licences = globSync('{LICEN[CS]E,licen[cs]e}*', { cwd: folder }).sort()
  // A few parts of the AWS SDK are published without the licence file that covers all of it.
  if (licences.length === 0 && name.startsWith('@aws-sdk/')) licences.push('../core/LICENSE')
  if (licences.length === 0) throw new Error(`${name} has no licence file, so it cannot be bundled`)
  const files = [...licences, ...globSync('NOTICE*', { cwd: folder })]
  const text = files.map(file => readFileSync(join(folder, file), 'utf8').trim()).join('\n\n')
  // Vite appends the licences of its own build-time dependencies, which are not part of its output.
  const own = name === 'vite' ? text.replace(/\s*# Licenses of bundled dependencies.*/s, '') : text
  return `=== ${name} ${version} ===\n\n${own}`
}

interface LicenceCollector {
  /** Vite options that record the modules of the pages and of their workers. */
  readonly options: { plugins: Plugin[]; worker: { plugins: () => Plugin[] } }
  /** Complete after the build. */
  text(): string
}

export function collectLicences(): LicenceCollector {
  const files = ['vite', ...stylesheetPackages()].map(installed)
  const plugins = (): Plugin[] => [
    {
      name: 'collect-licences',
      renderChunk(_code, { moduleIds }) {
        files.push(...moduleIds)
      },
    },
  ]
  return { options: { plugins: plugins(), worker: { plugins } }, text: () => licencesOf(files) }
}

/** Styles and fonts that a stylesheet imports do not appear in the module graph. */
function stylesheetPackages(): string[] {
  return globSync('web/**/*.css', { cwd: dashboard }).flatMap(file => {
    const css = readFileSync(join(dashboard, file), 'utf8')
    return css.match(/(?<=@import "|url\(")(@[\w-]+\/)?[\w-]+(?=["/])/g) ?? []
  })
}
