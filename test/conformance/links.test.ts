/** Links between pages lead to a file and a heading, and pages that the code names are there. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, test } from 'vitest'

const root = join(import.meta.dirname, '..', '..')
const own = '{,{actors,cluster,dashboard,deploy,docs,runtime,test}/**/}'
const files = (pattern: string) =>
  globSync(own + pattern, { cwd: root, exclude: ['**/node_modules/**', 'docs/api/**'] })
const read = (file: string) => readFileSync(join(root, file), 'utf8')

/** Links in Markdown, definitions of links, and pictures, without addresses on the web. */
const linked = /(?:\]\(|^\[[^\]]+\]: |(?:src|srcset)=")(?!\w+:)([^)\s"]+)/gm
const named = /\bdocs\/[\w/-]+\.md\b/g

/** As GitHub makes them of headings. */
function anchorsIn(page: string): string[] {
  const headings = page.replace(/^```.*?^```/gms, '').matchAll(/^#+ (.*)$/gm)
  return Array.from(headings, ([, text = '']) =>
    text
      .toLowerCase()
      .replace(/[^\p{L}\p{N}_ -]/gu, '')
      .replaceAll(' ', '-'),
  )
}

function leads(from: string, link: string): boolean {
  const [path = '', anchor] = link.split('#')
  const file = path === '' ? from : join(dirname(from), path)
  return existsSync(join(root, file)) && (anchor === undefined || anchorsIn(read(file)).includes(anchor))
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

test('a heading that is gone would be noticed', () => {
  expect(leads('README.md', 'docs/reference/http-api.md#errors')).toBe(true)
  expect(leads('README.md', 'docs/reference/http-api.md#mistakes')).toBe(false)
  expect(leads('docs/reference/http-api.md', 'mistakes.md')).toBe(false)
})
