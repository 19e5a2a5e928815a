/** Reads the exports of a set of declarations, and of the usage programs compiled against them. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { API, type Project, SymbolFlags } from 'typescript/unstable/sync'
import { compilerConfig, type Declarations } from './declarations.ts'
import type { Export, Exports } from './shape.ts'
import { ShapeReader } from './shape-reader.ts'

export interface Reading {
  readonly exports: Exports
  /** The compiler's errors in the usage programs. */
  readonly errors: readonly string[]
}

/** `usage` names files in usage/. `modules` limits the entry points to read. */
export function readExports(
  declarations: Declarations,
  usage: readonly string[],
  modules?: readonly string[],
): Reading {
  const { folder, entryPoints } = declarations
  const programs = new Map(usage.map(name => [`usage/${name}`, join(import.meta.dirname, 'usage', name)]))
  const entries = Object.entries(entryPoints)
    .filter(([name]) => modules?.includes(name) ?? true)
    .map(([name, file]) => [name, join(folder, file)] as const)
  const config = join(folder, 'tsconfig.json')
  writeFileSync(config, compilerConfig(declarations, [...programs.values()]))
  const api = new API()
  try {
    const project = api.updateSnapshot({ openProjects: [config] }).getProject(config)
    if (project === undefined) throw new Error(`the compiler cannot open ${config}`)
    assertIsolated(project, [...programs.values()])
    const errors = [...programs].flatMap(([name, file]) =>
      project.program.getSemanticDiagnostics(file).map(({ text }) => `${name}: ${text}`),
    )
    const reader = new ShapeReader(project.checker)
    // A program with errors has unresolved types.
    const files = errors.length === 0 ? [...entries, ...programs] : entries
    return {
      exports: new Map(files.flatMap(([name, file]) => exportsOf(project, reader, name, file))),
      errors,
    }
  } finally {
    api.close()
  }
}

/** An import that reached the working tree would compare the current types with themselves. */
function assertIsolated({ program }: Project, programs: readonly string[]): void {
  const leaked = program
    .getSourceFileNames()
    .find(file => !/\.d\.[cm]?ts$|\/node_modules\//.test(file) && !programs.includes(file))
  if (leaked !== undefined) throw new Error(`an import resolves to ${leaked}, outside the declarations`)
}

function exportsOf(
  { program, checker }: Project,
  reader: ShapeReader,
  name: string,
  file: string,
): [string, Export][] {
  const source = program.getSourceFile(file)
  const module = source && checker.getSymbolAtLocation(source)
  const namespace = module && checker.getTypeOfSymbol(module)
  if (module === undefined || namespace === undefined) throw new Error(`${file} exports nothing`)
  const values = new Set(checker.getPropertiesOfType(namespace).map(value => value.name))
  return checker.getExportsOfModule(module).map(exported => {
    const key = `${name} ${exported.name}`
    const symbol = exported.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported
    try {
      const value = values.has(exported.name) ? reader.read(checker.getTypeOfSymbol(symbol)) : undefined
      const type =
        symbol.flags & SymbolFlags.Type ? reader.read(checker.getDeclaredTypeOfSymbol(symbol)) : undefined
      return [key, { value, type }]
    } catch (cause) {
      throw new Error(`cannot read the type of ${key} in ${file}`, { cause })
    }
  })
}
