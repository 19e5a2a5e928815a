/**
 * Compares what the packages export, types included, in the sources of a release and in those here.
 * A parameter of a method may become narrower unseen, because the compiler allows it.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { API, type Diagnostic, type Project, SymbolFlags } from 'typescript/unstable/sync'
import { root } from '../processes/cluster.fixture.ts'
import { configuration, declare, linkPackages } from './declared.ts'

/**
 * Today's declarations of these files count for the release, too. The compiler cannot compare types that depend on the
 * methods of an actor or the steps of a saga. The examples of the release, and warehouse.ts, show that programs still
 * compile with them. Path in the release → path today.
 */
const taken = {
  'runtime/src/surface/define-actor': 'runtime/src/surface/define-actor',
  'runtime/src/surface/ref': 'runtime/src/surface/ref',
  'cluster/src/app/definition': 'cluster/src/app/actors/definition',
  'cluster/src/app/saga': 'cluster/src/app/sagas/definition',
}

/** Of two exports with the same name. One line must compile. */
interface Comparison {
  readonly place: string
  readonly lines: readonly string[]
}

const helper = 'type Names<T> = T extends unknown ? keyof T : never'

/**
 * Returns each export that is gone or has another type → why. `source` has no packages installed. `folder` is empty, and
 * gets what is compared.
 */
export async function changedExports(source: string, folder: string): Promise<Record<string, string>> {
  const [before, after] = [join(folder, 'released'), join(folder, 'today')]
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }')
  linkPackages(source)
  const released = await declare(source, before)
  const today = await declare(root, after)
  for (const [file, current] of Object.entries(taken)) {
    writeFileSync(join(before, `${file}.d.ts`), `export * from '${join(after, current)}.ts'\n`)
  }
  const api = new API()
  const open = (name: string, files: readonly string[]): Project => {
    const config = join(folder, `${name}.json`)
    writeFileSync(config, configuration(files, { noUnusedLocals: false }))
    const project = api.updateSnapshot({ openProjects: [config] }).getProject(config)
    if (project === undefined) throw new Error(`the compiler does not open ${config}`)
    return project
  }
  try {
    const project = open('exports', [...released.values(), ...today.values()])
    const changes: Record<string, string> = {}
    const comparisons: Comparison[] = []
    for (const [path, file] of released) {
      const newFile = today.get(path) ?? ''
      const now = newFile === '' ? undefined : exportsOf(project, newFile)
      for (const [name, old] of exportsOf(project, file)) {
        const place = `${path} ${name}`
        const same = now?.get(name)
        if (same === undefined || (old.isValue && !same.isValue)) changes[place] = 'gone'
        else comparisons.push({ place, lines: comparing(name, old, file, newFile) })
      }
    }
    const file = join(folder, 'comparison.ts')
    const text = [...comparisons.flatMap(({ lines }) => lines), helper].join('\n')
    writeFileSync(file, text)
    const problems = new Map(
      open('comparison', [file])
        .program.getSemanticDiagnostics(file)
        .map(problem => [text.slice(0, problem.pos).split('\n').length, innermost(problem)]),
    )
    let line = 1
    for (const { place, lines } of comparisons) {
      const found = lines.map(() => problems.get(line++))
      const [first] = found
      if (first !== undefined && !found.includes(undefined)) changes[place] = first.replaceAll(folder, '')
    }
    return changes
  } finally {
    api.close()
  }
}

interface Export {
  /** False for a class that is exported as a type only. */
  readonly isValue: boolean
  readonly typeParameters: number
}

function exportsOf({ program, checker }: Project, file: string): Map<string, Export> {
  const source = program.getSourceFile(file)
  const module = source && checker.getSymbolAtLocation(source)
  const type = module && checker.getTypeOfSymbol(module)
  if (module === undefined || type === undefined) throw new Error(`${file} exports nothing`)
  const values = new Set(checker.getPropertiesOfType(type).map(({ name }) => name))
  const found = checker.getExportsOfModule(module).map(symbol => {
    const isAlias = (symbol.flags & SymbolFlags.Alias) !== 0
    const [declaration] = (isAlias ? checker.getAliasedSymbol(symbol) : symbol).declarations
    const node = declaration?.resolve() as { readonly typeParameters?: readonly unknown[] } | undefined
    const typeParameters = node?.typeParameters?.length ?? 0
    return [symbol.name, { isValue: values.has(symbol.name), typeParameters }] as const
  })
  return new Map(found)
}

/** Programs read some types, and make others, so one direction is enough for a type. No name in it may go. */
function comparing(
  name: string,
  { isValue, typeParameters }: Export,
  file: string,
  newFile: string,
): string[] {
  const any = Array.from({ length: typeParameters }, () => 'any').join(', ')
  const [old, now] = [file, newFile].map(from => `import('${from}').${name}`)
  if (isValue) return [`{ const kept: typeof ${old} = null! as typeof ${now} }`]
  const [was, is] = any === '' ? [old, now] : [`${old}<${any}>`, `${now}<${any}>`]
  return [
    `{ const read: ${was} = null! as ${is} }`,
    `{ const made: [${is}, Names<${is}>] = null! as [${was}, Names<${was}>] }`,
  ]
}

/** The outer messages repeat the whole types. */
function innermost({ text, messageChain = [] }: Diagnostic): string {
  const [reason] = messageChain
  return reason === undefined ? text : innermost(reason)
}
