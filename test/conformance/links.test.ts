/** Links between pages lead to a file and a heading, and the pages and source files that are named exist. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '..', '..')
const own = '{,{actors,bench,cli,cluster,library,dashboard,deploy,docs,runtime,test}/**/}'
const files = (pattern: string) =>
  globSync(own + pattern, { cwd: root, exclude: ['**/node_modules/**', 'docs/api/**'] })
const read = (file: string) => readFileSync(join(root, file), 'utf8')

/** Links in Markdown, definitions of links, and pictures, without addresses on the web. */
const linked = /(?:\]\(|^\[[^\]]+\]: |(?:src|srcset)=")(?!\w+:)([^)\s"]+)/gm
const named = /\bdocs\/[\w/-]+\.md\b/g
/** Source files have lower-case names, so a placeholder such as `usage/COMMIT.ts` does not match. */
const sourceName = /(?<=`)(?:\.\.?\/)*[a-z\d][a-z\d./-]*\.(?:tsx?|css)(?=`)/g
const codeBlock = /^ *```.*?^ *```/gms

/** The anchors that GitHub derives from the headings, and the explicit ones. */
function anchorsIn(page: string): string[] {
  const headings = page.replace(codeBlock, '').matchAll(/^#+ (.*)$/gm)
  const explicit = page.match(/(?<=<a id=")[^"]+/g) ?? []
  return Array.from(headings, ([, text = '']) =>
    text
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  ).concat(explicit)
}

function leads(from: string, link: string): boolean {
  const [path = '', anchor] = link.split('#')
  const file = path === '' ? from : join(dirname(from), path)
  return existsSync(join(root, file)) && (anchor === undefined || anchorsIn(read(file)).includes(anchor))
}

const sourceFiles = files('*.{ts,tsx,css}')

/** The reader's own files: those that a code block of the manual creates or runs, without a folder. */
const readerFiles = new Set(
  files('*.md')
    .filter(page => page.startsWith('docs/'))
    .flatMap(page => read(page).match(codeBlock) ?? [])
    .flatMap(block => block.match(/(?<= )[\w.-]+\.tsx?\b/g) ?? []),
)

/**
 * A name is a path relative to the page, or the end of a file's path. In a product package, a name without a folder
 * must be in that package, so that a namesake elsewhere does not hide a rename.
 */
function sourceExists(page: string, name: string): boolean {
  const isManual = page.startsWith('docs/')
  if (existsSync(join(root, dirname(page), name)) || (isManual && readerFiles.has(name))) return true
  const [ownPackage = ''] = /^(actors|bench|cli|cluster|library|dashboard|runtime)\//.exec(page) ?? []
  const scope = name.includes('/') ? '' : ownPackage
  return sourceFiles.some(file => file.startsWith(scope) && `/${file}`.endsWith(`/${name}`))
}

test('each link in a page leads somewhere', () => {
  const pages = files('*.md')
  expect(pages.length).toBeGreaterThan(50)
  const dead = pages.flatMap(page =>
    Array.from(read(page).matchAll(linked), ([, link = '']) => link)
      .filter(link => !leads(page, link))
      .map(link => `${page}: ${link}`),
  )
  expect(dead).toEqual([])
})

test('each page that the code names is there', () => {
  const sources = files('*.{ts,tsx,css,yml,yaml,md}')
  expect(sources).toContain('test/conformance/links.test.ts')
  const dead = sources.flatMap(file =>
    (read(file).match(named) ?? [])
      .filter(page => !existsSync(join(root, page)))
      .map(page => `${file}: ${page}`),
  )
  expect(dead).toEqual([])
})

test('each source file that a page names in backticks exists', () => {
  const names = files('*.md').flatMap(page =>
    (read(page).replace(codeBlock, '').match(sourceName) ?? []).map(name => ({ page, name })),
  )
  expect(names.length).toBeGreaterThan(100)
  const missing = names.filter(({ page, name }) => !sourceExists(page, name))
  expect(missing.map(({ page, name }) => `${page}: ${name}`)).toEqual([])
})

test('a source file that is gone would be noticed', () => {
  expect(sourceExists('test/README.md', 'links.test.ts')).toBe(true)
  expect(sourceExists('bench/README.md', 'links.test.ts')).toBe(false)
  expect(sourceExists('bench/README.md', 'conformance/links.test.ts')).toBe(true)
  expect(sourceExists('bench/README.md', 'processes/links.test.ts')).toBe(false)
  expect(sourceExists('docs/how-to/transactions.md', 'rush.ts')).toBe(true)
  expect(sourceExists('test/README.md', 'rush.ts')).toBe(false)
})

test('a heading that is gone would be noticed', () => {
  expect(leads('README.md', 'docs/reference/http-api.md#errors')).toBe(true)
  expect(leads('README.md', 'docs/reference/http-api.md#mistakes')).toBe(false)
  expect(leads('docs/reference/http-api.md', 'mistakes.md')).toBe(false)
})
