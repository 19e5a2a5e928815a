/** Finds the messages of storage errors in the sources. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseAst } from 'vitest/node'

const root = join(import.meta.dirname, '..', '..')
const sources = [
  'runtime/src/{storage,state-files}/**/*.ts',
  'actors/src/replica/{rebuild,repair,start}.ts',
  'cluster/src/node/{open-data,prepare-restore,orphaned-state,status/readiness}.ts',
  'cluster/src/backup/{restore,scratch,salvage/salvage,salvage/stopped-node}.ts',
  'cluster/src/launcher/data/restore.ts',
]
const notProduct = /\.(test|fixture|contract)\.ts$|\/memory[\w-]*\.ts$/
/** Outside of an error's constructor, a message is recognized by the remedy that follows its cause. */
const hasRemedy = /[a-z)}]; [a-z]+ |Remedy\(|start (the node )?again|put it back|restore a backup|set TMPDIR/

interface SyntaxNode {
  readonly type?: string
  readonly start: number
  readonly end: number
  readonly value?: unknown
  readonly operator?: string
  readonly left?: SyntaxNode
  readonly callee?: { readonly name?: string }
}

/** As source text, without the joints of concatenations. `StateCorrupt` is only the cause within another message. */
export function storageMessages(): string[] {
  const messages = new Set<string>()
  for (const file of globSync(sources, { cwd: root }).filter(file => !notProduct.test(file))) {
    const source = readFileSync(join(root, file), 'utf8')
    const visit = (node: SyntaxNode, isInError: boolean): void => {
      if (isText(node)) {
        const text = source.slice(node.start + 1, node.end - 1).replace(/['`] \+\s+['`]/g, '')
        if (hasRemedy.test(text) || (isInError && /[a-z]+ [a-z]+ /.test(text)))
          messages.add(text.replaceAll('this.', ''))
        return
      }
      const isError = /^(StorageError|Store(Damaged|InUse|Outdated)|Failure)$/.test(node.callee?.name ?? '')
      for (const child of Object.values(node)) if (child instanceof Object) visit(child, isInError || isError)
    }
    visit(parseAst(source, { lang: 'ts' }), false)
  }
  return [...messages]
}

function isText({ type, value, operator, left }: SyntaxNode): boolean {
  if (operator === '+' && left) return isText(left)
  return type === 'TemplateLiteral' || (type === 'Literal' && typeof value === 'string')
}
