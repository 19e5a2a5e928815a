/** Queries the product's source through the TypeScript compiler: which code a symbol reaches, and which strings it builds. */
import { join } from 'node:path'
import {
  type CallExpression,
  type Node,
  NodeFlags,
  type SourceFile,
  SyntaxKind,
} from 'typescript/unstable/ast'
import * as ast from 'typescript/unstable/ast/is'
import {
  API,
  type Checker,
  type Symbol as CompilerSymbol,
  SymbolFlags,
  type Type,
} from 'typescript/unstable/sync'

/** Stands for the part of a string that is only known at run time. */
export const wildcard = '*'

export class Source implements Disposable {
  readonly checker: Checker
  readonly #api = new API()
  readonly #catalog: SourceFile
  readonly #references = new Map<Node, readonly Node[]>()
  readonly #declarations = new Map<CompilerSymbol, Node | undefined>()
  readonly #evaluating = new Set<Node>()
  readonly #moduleNames = new Map<SourceFile, ReadonlySet<string>>()

  constructor() {
    const config = join(import.meta.dirname, 'tsconfig.catalog.json')
    const project = this.#api.updateSnapshot({ openProjects: [config] }).getProject(config)
    const path = join(import.meta.dirname, 'catalog.ts')
    const catalog = project?.program.getSourceFile(path)
    const [error] = project?.program.getSemanticDiagnostics(path) ?? []
    if (project === undefined || catalog === undefined || error !== undefined) {
      this.#api.close()
      throw new Error(`cannot compile ${path}: ${error?.text ?? `check ${config}`}`)
    }
    this.checker = project.checker
    this.#catalog = catalog
  }

  [Symbol.dispose](): void {
    this.#api.close()
  }

  /** The members of an interface in `catalog.ts`. */
  section(name: string): Map<string, Node> {
    const section = this.#catalog.statements
      .filter(ast.isInterfaceDeclaration)
      .find(one => one.name.text === name)
    if (section === undefined) throw new Error(`catalog.ts has no interface ${name}`)
    return new Map(
      section.members
        .filter(ast.isPropertySignatureDeclaration)
        .map(member => [nameOf(member.name), member.type]),
    )
  }

  /** The declarations that a member of the catalog names with `typeof`. */
  targets(member: Node): Node[] {
    return descendants(member)
      .filter(ast.isTypeQueryNode)
      .flatMap(({ exprName }) => this.declarationOf(exprName) ?? [])
  }

  typeOf(node: Node): Type {
    const type = this.checker.getTypeAtLocation(node)
    if (type === undefined)
      throw new Error(`no type for ${node.getText()} in ${node.getSourceFile().fileName}`)
    return type
  }

  propertyType(type: Type, name: string): Type | undefined {
    const property = this.checker.getPropertyOfType(type, name)
    return property && this.checker.getTypeOfSymbol(property)
  }

  /** Follows imports. Undefined for what other packages declare. */
  declarationOf(name: Node): Node | undefined {
    const symbol = ast.isShorthandPropertyAssignment(name.parent)
      ? this.checker.getShorthandAssignmentValueSymbol(name.parent)
      : this.checker.getSymbolAtLocation(name)
    if (symbol === undefined) return undefined
    if (!this.#declarations.has(symbol)) {
      const { valueDeclaration } =
        symbol.flags & SymbolFlags.Alias ? this.checker.getAliasedSymbol(symbol) : symbol
      const isExternal =
        valueDeclaration?.path.endsWith('.d.ts') || valueDeclaration?.path.includes('/node_modules/')
      this.#declarations.set(symbol, isExternal ? undefined : valueDeclaration?.resolve())
    }
    return this.#declarations.get(symbol)
  }

  /** All syntax nodes of `roots`, and of the module-level declarations that they use, directly or indirectly. */
  reachable(roots: readonly Node[], follows: (declaration: Node) => boolean = () => true): Node[] {
    const found = new Set(roots)
    for (const node of found) for (const next of this.#referencesOf(node)) if (follows(next)) found.add(next)
    return [...found].flatMap(descendants)
  }

  /** The strings that an expression can produce, such as `slot/*`. Follows constants and function calls. */
  strings(node: Node): string[] {
    if (ast.isTemplateExpression(node)) {
      const spans = node.templateSpans.flatMap(span => [this.strings(span.expression), [span.literal.text]])
      return concatenations([[node.head.text], ...spans])
    }
    if (ast.isBinaryExpression(node) && node.operatorToken.kind === SyntaxKind.PlusToken)
      return concatenations([this.strings(node.left), this.strings(node.right)])
    if (ast.isConditionalExpression(node))
      return [...this.strings(node.whenTrue), ...this.strings(node.whenFalse)]
    const literals = membersOf(this.typeOf(node)).flatMap(type =>
      type.isStringLiteralType() || type.isNumberLiteralType() ? String(type.value ?? '') : [],
    )
    if (literals.length > 0) return literals
    // A recursive function leads back to a call that is being evaluated.
    if (this.#evaluating.has(node)) return [wildcard]
    this.#evaluating.add(node)
    const strings = this.#definitionsOf(node).flatMap(definition => this.strings(definition))
    this.#evaluating.delete(node)
    return strings.length > 0 ? strings : [wildcard]
  }

  /** An expression and, if it is a parameter, the arguments that `calls` pass for it. */
  origins(node: Node, calls: readonly CallExpression[]): Node[] {
    const origins = new Set([node])
    for (const origin of origins) {
      const parameter = ast.isIdentifier(origin) ? this.declarationOf(origin) : undefined
      if (parameter === undefined || !ast.isParameterDeclaration(parameter)) continue
      const callee = parameter.parent
      if (!(ast.isFunctionDeclaration(callee) || ast.isMethodDeclaration(callee)) || !callee.name) continue
      const [name, position] = [nameOf(callee.name), [...callee.parameters].indexOf(parameter)]
      for (const call of calls) {
        if (nameOf(call.expression) !== name || this.declarationOf(call.expression) !== callee) continue
        origins.add(call.arguments[position] ?? origin)
      }
    }
    return [...origins]
  }

  /** The value of a constant, or the results of a called function. */
  #definitionsOf(node: Node): Node[] {
    const name = ast.isCallExpression(node) ? node.expression : node
    const declaration =
      ast.isIdentifier(name) || ast.isPropertyAccessExpression(name) ? this.declarationOf(name) : undefined
    if (declaration === undefined) return []
    const isConstant =
      ast.isVariableDeclaration(declaration) && (declaration.parent.flags & NodeFlags.Const) !== 0
    const value = isConstant || ast.isPropertyAssignment(declaration) ? declaration.initializer : undefined
    if (!ast.isCallExpression(node)) return value ? [value] : []
    const callee = value ?? declaration
    const body = ast.isFunctionDeclaration(callee) || ast.isArrowFunction(callee) ? callee.body : undefined
    if (body === undefined || !ast.isBlock(body)) return body ? [body] : []
    return [...body.statements]
      .map(statement => (ast.isIfStatement(statement) ? statement.thenStatement : statement))
      .filter(ast.isReturnStatement)
      .flatMap(({ expression }) => expression ?? [])
  }

  #referencesOf(node: Node): readonly Node[] {
    let references = this.#references.get(node)
    if (references === undefined) {
      // Each lookup is a round trip to the compiler, so names that can only be local are skipped.
      const names = this.#namesIn(node.getSourceFile())
      references = descendants(node)
        .filter(one => ast.isIdentifier(one) && names.has(one.text) && !ast.isTypeNode(one.parent))
        .flatMap(one => this.declarationOf(one) ?? [])
        .filter(one => ast.isSourceFile(one) || moduleLevel(one) === one)
      this.#references.set(node, references)
    }
    return references
  }

  #namesIn(file: SourceFile): ReadonlySet<string> {
    let names = this.#moduleNames.get(file)
    if (names === undefined) {
      const declares = (node: Node): boolean =>
        ast.isImportSpecifier(node) || ast.isNamespaceImport(node) || moduleLevel(node) === node
      names = new Set(
        descendants(file)
          .filter(ast.isIdentifier)
          .filter(({ parent }) => declares(parent))
          .map(nameOf),
      )
      this.#moduleNames.set(file, names)
    }
    return names
  }
}

/** The module-level function, class or variable that contains a node. */
export function moduleLevel(node: Node): Node {
  const statement = ast.isVariableDeclaration(node) ? node.parent.parent : node
  return ast.isSourceFile(statement.parent) ? node : moduleLevel(node.parent)
}

export function descendants(root: Node): Node[] {
  const nodes = [root]
  for (const node of nodes) node.forEachChild(child => void nodes.push(child))
  return nodes
}

/** The last name of `a`, `'a'` or `b.a`; otherwise empty. */
export function nameOf(node: Node): string {
  if (ast.isPropertyAccessExpression(node)) return node.name.text
  return ast.isIdentifier(node) || ast.isPrivateIdentifier(node) || ast.isStringLiteral(node) ? node.text : ''
}

/** The value or method that an object literal has under this name. */
export function propertyOf(node: Node, name: string): Node | undefined {
  if (!ast.isObjectLiteralExpression(node)) return undefined
  const property = node.properties.find(one => !ast.isSpreadAssignment(one) && nameOf(one.name) === name)
  if (property === undefined) return undefined
  if (ast.isShorthandPropertyAssignment(property)) return property.name
  return ast.isPropertyAssignment(property) ? property.initializer : property
}

export function membersOf(type: Type): readonly Type[] {
  return type.isUnionType() ? type.getTypes() : [type]
}

function concatenations(parts: readonly (readonly string[])[]): string[] {
  return parts
    .reduce((starts, ends) => starts.flatMap(start => ends.map(end => start + end)))
    .map(text => text.replace(/\*+/g, wildcard))
}
