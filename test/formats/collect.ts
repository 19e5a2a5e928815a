/** Collects the format inventory from the source. No line contains a source path or the name of a symbol. */
import type { CallExpression, Node } from 'typescript/unstable/ast'
import * as ast from 'typescript/unstable/ast/is'
import { type Type, TypeFlags } from 'typescript/unstable/sync'
import { messages, messageTypes } from '../../actors/src/message-types.ts'
import { replicaType } from '../../actors/src/replicated/group.ts'
import { FieldLister } from './fields.ts'
import { Inventory, quoted } from './inventory.ts'
import { addSamples } from './samples.ts'
import { descendants, membersOf, moduleLevel, nameOf, propertyOf, Source, wildcard } from './source.ts'

interface Collector {
  readonly source: Source
  readonly inventory: Inventory
  readonly fields: FieldLister
  /** All calls in the programs. */
  readonly calls: readonly CallExpression[]
}

const declaredTypes: ReadonlySet<string> = new Set([...messageTypes.betweenNodes, ...messageTypes.local])
/** Messages of node-level actors that never leave the process. `messages` classifies those of the protocols. */
const localTypes: readonly string[] = ['app.answered']

export function collect(): Inventory {
  using source = new Source()
  const typesIn = (section: string): Map<string, Type> =>
    new Map(Array.from(source.section(section), ([name, node]) => [name, source.typeOf(node)]))
  const inventory = new Inventory()
  const fields = new FieldLister(source, inventory, typesIn('SharedTypes'))
  for (const [subject, type] of typesIn('DeclaredTypes')) fields.add(subject, type)

  const code = source.reachable([...source.section('Programs').values()].flatMap(one => source.targets(one)))
  const collector = { source, inventory, fields, calls: code.filter(ast.isCallExpression) }
  addActors(collector, code)
  for (const node of code) {
    if (ast.isCallExpression(node)) addNote(collector, node)
    addNoteRecord(collector, node)
    addFileNames(collector, node)
    addSchema(collector, node)
    addKey(collector, node)
    addInstance(collector, node)
  }
  for (const [subject, node] of codeIn(source, 'JsonCode')) {
    addJson(collector, subject, node)
    addFileNames(collector, node)
  }
  for (const [subject, member] of source.section('LiteralCode')) {
    const literals = source.targets(member).flatMap(descendants).filter(ast.isObjectLiteralExpression)
    for (const literal of literals) fields.add(subject, source.typeOf(literal))
  }
  for (const [subject, node] of codeIn(source, 'NamingCode')) addName(collector, subject, node)
  addSamples(inventory)
  return inventory
}

/** The code that a section of the catalog names, with the helpers and constants that it uses from the same module. */
function codeIn(source: Source, section: string): (readonly [subject: string, node: Node])[] {
  return [...source.section(section)].flatMap(([subject, member]) =>
    source
      .targets(member)
      .flatMap(target => source.reachable([target], next => next.getSourceFile() === target.getSourceFile()))
      .map(node => [subject, node] as const),
  )
}

/** Finds each actor type and state machine. Its rows and replies are those of the code that it reaches. */
function addActors(collector: Collector, code: readonly Node[]): void {
  const { source, inventory, fields } = collector
  const having = (...names: string[]): Node[] =>
    code.filter(node => names.every(name => propertyOf(node, name)))
  const actors = having('type', 'start', 'receive')
  const definitions = [...actors, ...having('name', 'apply')]
  const unowned = new Set(collector.calls)
  const boundaries = new Set(definitions.map(moduleLevel))
  for (const definition of definitions.filter(ast.isObjectLiteralExpression)) {
    const isActor = actors.includes(definition)
    const [name = wildcard] = source.strings(propertyOf(definition, isActor ? 'type' : 'name') as Node)
    const subject = `${isActor ? 'actor' : 'machine'} ${name}`
    inventory.add(subject)
    const declared = source.checker.getContextualType(definition)
    if (!declared?.isTypeReference())
      throw new Error(`${subject} needs a type annotation that names its messages`)
    const parameters = source.checker.getTypeArguments(declared)
    const [command, received] = isActor ? [undefined, parameters[1]] : [parameters[0], parameters[3]]
    if (command !== undefined) fields.add(`${subject} command`, command)
    const kinds = messages[isActor ? name : replicaType]
    const isLocal = (type: string): boolean => kinds?.[type]?.reach === 'local' || localTypes.includes(type)
    const all = received === undefined || name === wildcard ? [] : membersOf(received)
    fields.addUnion(
      `${subject} message`,
      all.filter(message => !fields.discriminantOf(message)?.values.every(isLocal)),
    )
    const reached = source.reachable([moduleLevel(definition)], next => !boundaries.has(next))
    for (const call of reached.filter(ast.isCallExpression)) {
      unowned.delete(call)
      addRow(collector, subject, call)
      addResponse(collector, subject, call)
    }
    for (const node of reached) {
      const relayed = propertyOf(node, 'type') && propertyOf(node, 'to') && propertyOf(node, 'message')
      if (relayed) fields.add(`${subject} relayed message`, source.typeOf(relayed))
    }
  }
  // Wrappers of actor types save rows too.
  for (const call of unowned)
    if (nameOf(call.expression) === 'save') addRow(collector, `actor ${wildcard}`, call)
}

/** `save` writes a row of `node.db`, and `put` a row of a state file. */
function addRow({ source, inventory, fields }: Collector, owner: string, call: CallExpression): void {
  const method = nameOf(call.expression)
  const [key, value] = call.arguments
  if ((method !== 'save' && method !== 'put') || key === undefined || value === undefined) return
  for (const pattern of source.strings(key).filter(isNamed)) {
    const subject = `${method === 'save' ? owner : 'state file'} row ${quoted(pattern)}`
    inventory.add(subject)
    fields.add(subject, source.typeOf(value))
  }
}

/** Replies have no receiving actor that declares them, so their types come from the calls. */
function addResponse({ source, fields, calls }: Collector, owner: string, call: CallExpression): void {
  const value = call.arguments[1]
  if (nameOf(call.expression) !== 'reply' || value === undefined) return
  const isOpaque = (source.typeOf(value).flags & TypeFlags.Unknown) !== 0
  for (const origin of isOpaque ? source.origins(value, calls) : [value]) {
    for (const type of membersOf(source.typeOf(origin))) {
      const isDeclared = fields.discriminantOf(type)?.values.every(name => declaredTypes.has(name))
      if (!isDeclared) fields.add(`${owner} reply`, type)
    }
  }
}

/** A placement: its name is part of the actor's address, and of the keys of its rows. */
function addInstance({ source, inventory }: Collector, node: Node): void {
  const [type, name] = [propertyOf(node, 'type'), propertyOf(node, 'name')]
  if (type === undefined || name === undefined || !propertyOf(node, 'config')) return
  const declaration = source.declarationOf(type)
  const definition =
    declaration && ast.isVariableDeclaration(declaration) ? declaration.initializer : undefined
  const actor = definition && propertyOf(definition, 'type')
  for (const instance of source.strings(name).filter(isNamed))
    inventory.add(`actor ${actor ? source.strings(actor) : wildcard} instance ${quoted(instance)}`)
}

/** Every function that writes a note ends its parameters with the name and, optionally, the attributes. */
function addNote({ source, inventory, calls }: Collector, call: CallExpression): void {
  const method = nameOf(call.expression)
  const isEventLog = method === 'add' && call.arguments.length === 4
  if (!isEventLog && !/^(#?note|\w+Note)$/.test(method)) return
  const [name, attributes] = call.arguments.slice(-2)
  if (name === undefined || (attributes === undefined && method !== 'note')) return
  const items = (attributes === undefined ? [] : source.origins(attributes, calls)).flatMap(origin =>
    attributesOf(source, origin),
  )
  for (const origin of source.origins(name, calls)) {
    for (const pattern of source.strings(origin).filter(isNamed))
      inventory.add(`note ${quoted(pattern)}`, ...(origin === name ? items : []))
  }
}

/** A note that is built as an object, and written elsewhere. */
function addNoteRecord({ source, inventory }: Collector, node: Node): void {
  const [name, attributes] = [propertyOf(node, 'name'), propertyOf(node, 'attributes')]
  if (name === undefined || attributes === undefined || !propertyOf(node, 'actor')) return
  for (const pattern of source.strings(name).filter(isNamed))
    inventory.add(`note ${quoted(pattern)}`, ...attributesOf(source, attributes))
}

/** The names of a note's attributes, with the values of those that are enumerations. */
function attributesOf(source: Source, attributes: Node): string[] {
  return membersOf(source.typeOf(attributes))
    .filter(type => type.isObjectType() || type.isIntersectionType())
    .flatMap(type => source.checker.getPropertiesOfType(type))
    .flatMap(property => {
      const type = source.checker.getTypeOfSymbol(property)
      const values = type?.isUnionType() ? type.getTypes().filter(one => one.isStringLiteralType()) : []
      return [property.name, ...values.map(({ value }) => `${property.name}=${quoted(value)}`)]
    })
}

function addFileNames({ source, inventory }: Collector, node: Node): void {
  for (const name of pathsIn(node).flatMap(path => source.strings(path))) {
    if (isNamed(name) && !/^\/|\.[jt]s$| /.test(name)) inventory.add(`file name ${quoted(name)}`)
  }
}

/** The arguments of `join` from `node:path`, a path passed to `node:fs`, or a template that appends a suffix like `.partial`. */
function pathsIn(node: Node): readonly Node[] {
  if (ast.isTemplateExpression(node)) return /^`\$.*\}\.[a-z]{4,}`$/.test(node.getText()) ? [node] : []
  if (!ast.isCallExpression(node) || !ast.isIdentifier(node.expression)) return []
  // The equivalent of `join` for backups, which may be in a bucket.
  if (node.expression.text === 'within' && node.getSourceFile().fileName.includes('/backup/'))
    return node.arguments.slice(1)
  if (node.expression.text === 'join')
    return node.getText().includes('import.meta') ? [] : [...node.arguments]
  return /^(open|writeFile|rename|exists)Sync$/.test(node.expression.text) ? node.arguments.slice(0, 1) : []
}

function addSchema({ source, inventory }: Collector, node: Node): void {
  if (!isText(node) || !/\b(CREATE|PRAGMA) /.test(node.getText())) return
  for (const statement of source.strings(node).flatMap(text => text.replace(/--.*/g, '').split(';'))) {
    const sql = statement.trim().replace(/\s+/g, ' ')
    if (/^(CREATE|PRAGMA application_id)/.test(sql)) inventory.add(`sqlite ${sql}`)
  }
}

/** Keys that the product builds in a keyspace, and the labels from which it derives credentials. */
function addKey({ source, inventory }: Collector, node: Node): void {
  const add = (kind: string, text: Node | undefined): void => {
    for (const pattern of text ? source.strings(text).filter(isNamed) : [])
      inventory.add(`${kind} ${quoted(pattern)}`)
  }
  if (propertyOf(node, 'keyspace')) add('key', propertyOf(node, 'key'))
  if (
    ast.isCallExpression(node) &&
    nameOf(node.expression) === 'update' &&
    node.getText().startsWith('createHmac')
  )
    add('hmac label', node.arguments[0])
}

/** What `JSON.stringify` is given, and what the result of `JSON.parse` is cast to or validated as. */
function addJson({ source, fields }: Collector, subject: string, node: Node): void {
  if (!ast.isCallExpression(node)) return
  const [callee, value] = [node.expression.getText(), node.arguments[0]]
  if (callee === 'JSON.stringify' && value !== undefined) fields.add(subject, source.typeOf(value))
  if (callee !== 'JSON.parse') return
  const { parent } = node
  if (!ast.isAsExpression(parent) && !ast.isCallExpression(parent)) return
  const result = source.typeOf(parent)
  const isWrapped = ast.isCallExpression(parent) && nameOf(parent.expression) === 'safeParse'
  fields.add(subject, (isWrapped && source.propertyType(result, 'data')) || result)
}

/** String literals and templates, except for those in comparisons and types, and for prose. */
function addName({ source, inventory }: Collector, subject: string, node: Node): void {
  if (!isText(node) || ast.isLiteralTypeNode(node.parent) || ast.isCaseClause(node.parent)) return
  if (ast.isBinaryExpression(node.parent) && /[=!]==/.test(node.parent.operatorToken.getText())) return
  const names = source.strings(node).filter(text => /[a-z]/i.test(text) && !text.includes(' '))
  inventory.add(subject, ...names.map(quoted))
}

function isText(node: Node): boolean {
  return (
    ast.isStringLiteral(node) || ast.isNoSubstitutionTemplateLiteral(node) || ast.isTemplateExpression(node)
  )
}

function isNamed(pattern: string): boolean {
  return /[^*./:]/.test(pattern)
}
