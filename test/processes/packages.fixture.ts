import { hash } from 'node:crypto'
import { existsSync, globSync, readFileSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** The digest of each file of an installed package, and its manifest without the repository's scripts. */
export function contentsOf(folder: string): Record<string, unknown> {
  const files = globSync('**', { cwd: folder, exclude: ['node_modules'] })
  const digests = files
    .filter(file => statSync(join(folder, file)).isFile())
    .map(file => [file, hash('sha256', readFileSync(join(folder, file)))])
  const { scripts: _, ...manifest } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'))
  return { ...Object.fromEntries(digests), 'package.json': manifest }
}

const link = /(?:\]\(|^\[[^\]]+\]: )(?!\w+:)([^)\s#]+)/gm
/** A page that any file names by its path in the package. The lookbehind skips the URLs of other projects. */
const pageName =
  /(?<=[\s`'"(]|node_modules\/synod\/)(?:docs\/[\w/-]+|ARCHITECTURE|CHANGELOG|CONTRIBUTING|SECURITY)\.md\b/g
/** What the index of the manual says that only a clone has. */
const onlyInClone =
  /^(docs\/images|actors|bench|cli|cluster|dashboard|library\/src|runtime|test)\/|^(deploy\/Dockerfile|library\/README\.md)$/

/** The references of an installed package that lead nowhere, and the pages of its manual to which its index does not lead. */
export function brokenReferences(folder: string): string[] {
  const read = (file: string): string => readFileSync(join(folder, file), 'utf8')
  const has = (file: string): boolean => existsSync(join(folder, file))
  const linksOf = (page: string): string[] =>
    Array.from(read(page).matchAll(link), ([, path = '']) => join(dirname(page), path))
  const files = globSync('**/*.{md,js,ts,tsx,html,yaml,yml,txt}', { cwd: folder, exclude: ['node_modules'] })
  const missing = files.flatMap(file =>
    [
      ...(read(file).match(pageName) ?? []),
      ...(file.endsWith('.md') ? linksOf(file).filter(target => !onlyInClone.test(target)) : []),
      // Users read the declarations, so these may not cite a specification either.
      ...(file.endsWith('.d.ts') ? (read(file).match(/[\w./-]+\.md\b/g) ?? []) : []),
    ]
      .filter(target => !has(target))
      .map(target => `${file}: ${target}`),
  )
  const pages = files.filter(file => file.startsWith('docs/'))
  const reached = new Set(['docs/README.md'])
  for (const page of reached)
    for (const target of linksOf(page))
      for (const other of pages) if (other === target || dirname(other) === target) reached.add(other)
  const unlisted = pages.filter(page => !reached.has(page))
  return [...missing, ...unlisted.map(page => `not in the index: ${page}`)]
}
